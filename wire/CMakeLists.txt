# Plain message structs, and the codec, the only place that sees Cap'n Proto.
starling_library(starling_messages DEPS starling_crdt)
# <starling/codes.h> has the numbers of the client protocol, and includes nothing of ours.
target_include_directories(starling_messages INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>)

# The texts by which programs hand each other a trace.
starling_library(starling_trace_context
  SOURCES
    trace_context.cc
  DEPS starling_crdt)

# peer.capnp -> generated/wire/peer.capnp.{h,c++}
set(generated_dir ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated_dir}/wire)
set(generated)
foreach(schema peer client)
  set(stem ${generated_dir}/wire/${schema}.capnp)
  add_custom_command(
    OUTPUT ${stem}.h ${stem}.c++
    COMMAND ${STARLING_capnp_PROGRAM} compile -I${STARLING_capnp_INCLUDE} -o${STARLING_capnpc-c++_PROGRAM}:${generated_dir}
            --src-prefix=${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${schema}.capnp
    DEPENDS ${schema}.capnp
    VERBATIM)
  list(APPEND generated ${stem}.c++)
endforeach()
add_custom_target(starling_generated DEPENDS ${generated})  # clang-tidy needs these files to read the codec
set_source_files_properties(${generated} PROPERTIES
  COMPILE_OPTIONS "-w;-include;${CMAKE_CURRENT_SOURCE_DIR}/capnp_shim.h" SKIP_LINTING ON)

starling_library(starling_wire
  SOURCES
    client_codec.cc
    codec.cc
    frame.cc
    peer_codec.cc
    plain_text.cc
    resp/reply_parser.cc
    shard/routes.cc
    shard/slots.cc
    ${generated}
  DEPS starling_messages lib::capnp)
target_include_directories(starling_wire PRIVATE ${generated_dir})
add_dependencies(starling_wire starling_generated)

if(NOT STARLING_CLIENT_ONLY)
  add_subdirectory(json)
  add_subdirectory(rdb)
endif()
