#include "server/resp/protocol/text.h"

#include "server/replica/objects/types/bitmap.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"

namespace starling::resp {

std::string text_of(const replica::Object& object) {
  if (object.is_bitmap()) {
    return replica::read_bitmap(object);
  }
  return object.type() == ObjectType::hyperloglog
             ? replica::read_hyperloglog(object).redis_string()
             : replica::CountedRegister::string(object).text().value_or("");
}

}  // namespace starling::resp
