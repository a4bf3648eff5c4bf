# Writes the source file that makes the web page a part of kvd (server/http/web_files.h).
# usage: cmake -D OUTPUT=web_files.cc -D "FILES=index.html;main.js" -P StarlingWebFiles.cmake
set(type.html text/html)
set(type.css text/css)
set(type.js text/javascript)

set(rows "")
foreach(file ${FILES})
  cmake_path(GET file FILENAME name)
  cmake_path(GET file EXTENSION LAST_ONLY extension)
  string(REPLACE /web/index.html / path /web/${name})
  file(READ ${file} text)
  string(APPEND rows "      WebFile{\"${path}\", \"${type${extension}}; charset=utf-8\", R\"starling(${text})starling\"sv},\n")
endforeach()

file(WRITE ${OUTPUT} "#include \"server/http/web_files.h\"

#include <array>

std::span<const starling::http::WebFile> starling::http::web_files() {
  using namespace std::string_view_literals;
  static constexpr std::array files{
${rows}  };
  return files;
}
")
