# A project of its own: copy this folder, and build it against an installed library.
cmake_minimum_required(VERSION 4.4)
project(job_service LANGUAGES CXX)

find_package(starling CONFIG REQUIRED)

add_executable(job_service job_service.cc)
target_link_libraries(job_service PRIVATE starling::client)
