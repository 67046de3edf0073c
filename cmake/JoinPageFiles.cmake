# For scripts: concatenates FILES, separated by commas, into the variables html, css and js by extension.
string(REPLACE "," ";" FILES "${FILES}")
foreach(file IN LISTS FILES)
  string(REGEX MATCH "[a-z]+$" extension "${file}")
  file(READ "${file}" content)
  string(APPEND ${extension} "${content}")
endforeach()
