#include "common/config/device.h"

#include "common/config/config.h"
#include "common/config/shape.h"

void device_remove(struct node *root)
{
    struct node *train = node_get(root, "train");
    if (train) node_take(train, "device");
}

/* `s` may be NULL. */
static enum status put(struct settings *s, enum device device, struct error *err)
{
    if (!s || s->train.device == device) return ST_OK;
    s->train.device = device;
    if (device == DEVICE_CUDA) return shape_put_text(s, "train", "device", "cuda", err);
    device_remove(s->tree->root);
    return ST_OK;
}

enum status device_inherit(struct settings *s, enum device device, struct error *err)
{
    if (!s->tree->written || config_given(s, DEVICE_KEY)) return ST_OK;
    TRY(put(s->holdout, device, err));
    TRY(put(s->pretrain.settings, device, err));
    return put(s, device, err);
}
