# JSON text and JSONPath.
starling_library(starling_json
  SOURCES
    parse.cc
    parts.cc
    path.cc
    pattern.cc
    select.cc
  DEPS starling_crdt lib::json lib::pcre2 lib::pegtl)
