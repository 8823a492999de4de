mtps_library(cuda
  SOURCES api.c card.c graph.c memory.c module.c product.c
  PUBLIC mtps::base
  PRIVATE ${CMAKE_DL_LIBS})
