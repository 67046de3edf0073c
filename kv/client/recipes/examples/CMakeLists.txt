# A project of its own, built against the installed package (docs/applications/recipes.md).
cmake_minimum_required(VERSION 4.4)
project(cairn_examples LANGUAGES CXX)

find_package(cairn REQUIRED)
foreach(name registry topic job_queue)
  add_executable(${name}_example ${name}_example.cc)
  target_link_libraries(${name}_example cairn::recipes)
endforeach()
