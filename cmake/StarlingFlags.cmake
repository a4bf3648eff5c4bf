# The compiler flags of all files.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)  # installed programs find libraries outside the folders of the system
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")  # the sanitizer presets: assertions, and lines in reports at half the cost of -g

add_compile_options(-Wall -Wextra -Wconversion -fno-omit-frame-pointer)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # With -fPIC g++ otherwise inlines no function that another library could replace. Nothing replaces ours.
  add_compile_options(-fno-semantic-interposition)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    # g++ clears and copies structs of some hundred bytes with `rep stos` and `rep movs`, which take long to start.
    add_compile_options(-mstringop-strategy=libcall)
  endif()
  # g++ reports these inside std::string, std::optional (GCC bug 80635) and boost::container code that is correct;
  # AddressSanitizer and clang-tidy check the same.
  set(false_warnings -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds -Wno-maybe-uninitialized)
  add_compile_options(${false_warnings})
  if(STARLING_WERROR)
    add_compile_options(-Werror)
  endif()
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND PROJECT_IS_TOP_LEVEL)
  # clang takes the libstdc++ of the g++ on PATH. By itself it searches only the folders of the system, where that may be too old.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND g++ -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE libstdcxx COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  cmake_path(GET libstdcxx PARENT_PATH CMAKE_BUILD_RPATH)
  add_compile_options(--gcc-install-dir=${gcc_folder})
  add_link_options(--gcc-install-dir=${gcc_folder} -L${CMAKE_BUILD_RPATH})
endif()
if(STARLING_SANITIZE)
  add_compile_options(-fsanitize=${STARLING_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${STARLING_SANITIZE})
  # libstdc++ checks that an optional has a value and an index is in its range. Tests of properties draw fewer cases.
  add_compile_definitions(_GLIBCXX_ASSERTIONS STARLING_SANITIZED)
endif()
if(STARLING_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# The profile-guided build (decision 0059). Both stages need the same folder, because g++ names functions by its paths.
if(STARLING_PROFILE)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)  # in both stages, or g++ 14 counts other branches than it later expects
endif()
if(STARLING_PROFILE STREQUAL "record")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate ${false_warnings})
elseif(STARLING_PROFILE STREQUAL "use")
  # Threads lose some counts, hence the correction. Without the last two options g++ optimizes for size all code that the
  # training has run seldom or never.
  set(profile_options -fprofile-use -fprofile-correction -fprofile-partial-training --param=hot-bb-count-ws-permille=1000)
  add_compile_options(${profile_options} -Wno-missing-profile)
  add_link_options(${profile_options} ${false_warnings})
elseif(STARLING_PROFILE)
  message(FATAL_ERROR "STARLING_PROFILE is '${STARLING_PROFILE}'; use record or use, or run `./dev optimize`")
endif()

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER AND NOT STARLING_PROFILE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
