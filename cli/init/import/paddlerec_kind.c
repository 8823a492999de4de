/* Which model a PaddleRec configuration is of: its code is beside it, so names tell. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/init/import/paddlerec.h"

#define HYPER "hyper_parameters."

#define NEXT "it predicts the next item of a session"
#define GRAPH "it learns from a graph"
#define TEXTS "it reads the words of texts"

/* Folders below models/, and what of their models has no counterpart. */
static const struct {
    const char *name;
    enum paddlerec_kind kind;
    const char *lost;
} models[] = {
    {"logistic_regression", KIND_LR, NULL},
    {"fm", KIND_FM, NULL},
    {"ffm", KIND_FM, "an embedding for each pair of fields: ids have one each"},
    {"fat_deepffm", KIND_DEEPFM,
     "an embedding for each pair of fields: ids have one each"},
    {"afm", KIND_FM, "the attention over pairs: all weigh the same"},
    {"deepfm", KIND_DEEPFM, NULL},
    {"xdeepfm", KIND_DEEPFM,
     "the compressed interactions (CIN): a factorisation machine stands in"},
    {"deepfefm", KIND_DEEPFM,
     "matrices for pairs of fields: a factorisation machine stands in"},
    {"difm", KIND_DEEPFM, "weights of features that follow from the row"},
    {"ifm", KIND_DEEPFM, "weights of features that follow from the row"},
    {"nfm", KIND_DEEPFM, "the network over the interactions: one beside them stands in"},
    {"dlrm", KIND_DEEPFM,
     "the dot products as inputs: a factorisation machine stands in"},
    {"flen", KIND_DEEPFM,
     "interactions by groups of fields: a factorisation machine stands in"},
    {"fibinet", KIND_DEEPFM, "the weights of fields and bilinear interactions"},
    {"autofis", KIND_DEEPFM, "the choice of interactions: all of them stay"},
    {"wide_deep", KIND_WIDE_DEEP, NULL},
    {"dcn", KIND_DCN, NULL},
    {"dcn_v2", KIND_DCN_V2, NULL},
    {"autoint", KIND_DCN_V2, "the attention between fields: cross layers stand in"},
    {"deep_crossing", KIND_OTHER, "the residual units: plain layers stand in"},
    {"esmm", KIND_ESMM, NULL},
    {"escm2", KIND_ESMM,
     "the counterfactual loss and its experts: this is the ESMM that it extends"},
    {"aitm", KIND_AITM, NULL},
    {"din", KIND_DIN, NULL},
    {"dien", KIND_DIN,
     "the recurrent network over the history: attention alone weighs it"},
    {"bst", KIND_DIN,
     "the transformer over the history: attention to the item stands in"},
    {"dpin", KIND_DIN,
     "the transformer for each position: attention to the item stands in"},
    {"dmr", KIND_DIN,
     "the network that predicts the next category, and the places in the history"},
    {"dsin", KIND_OTHER, "the sessions: a network stands in"},
    {"fgcnn", KIND_OTHER, "the convolutions that make features"},
    {"gatenet", KIND_OTHER, "the gates of embeddings and layers"},
    {"pnn", KIND_OTHER, "the products of embeddings as inputs"},
    {"ncf", KIND_DEEPFM,
     "vectors of their own for the product of user and item: it shares the network's"},
    {"metaheac", KIND_OTHER, "the mixture over tasks: a network stands in"},
    {"dselect_k", KIND_NONE, "it reads images"},
    {"maml", KIND_NONE, "it reads images"},
    {"deeprec", KIND_NONE, "it fills in a user's row of ratings"},
    {"bert4rec", KIND_NONE, NEXT},
    {"gru4rec", KIND_NONE, NEXT},
    {"ssr", KIND_NONE, NEXT},
    {"tisas", KIND_NONE, NEXT},
    {"gnn", KIND_NONE, NEXT},
    {"mind", KIND_NONE, NEXT},
    {"youtube_dnn", KIND_NONE, NEXT},
    {"tdm", KIND_NONE, "it searches a tree of items"},
    {"word2vec", KIND_NONE, "it learns vectors of words"},
    {"fasttext", KIND_NONE, "it learns vectors of words"},
    {"deepwalk", KIND_NONE, GRAPH},
    {"mhcn", KIND_NONE, GRAPH},
    {"sign", KIND_NONE, GRAPH},
    {"iprec", KIND_NONE, GRAPH},
    {"graph", KIND_NONE, GRAPH},
    {"naml", KIND_NONE, TEXTS},
    {"dssm", KIND_NONE, TEXTS},
    {"match-pyramid", KIND_NONE, TEXTS},
    {"multiview-simnet", KIND_NONE, TEXTS},
    {"kim", KIND_NONE, TEXTS},
    {"tagspace", KIND_NONE, TEXTS},
    {"textcnn", KIND_NONE, TEXTS},
    {"textcnn_pretrain", KIND_NONE, TEXTS},
    {"contentunderstanding", KIND_NONE, TEXTS},
};

/* Is name a word of the text, as in models/rank/fm/, models.rank.fm, output_model_fm? */
static bool names(const char *text, const char *name)
{
    size_t n = strlen(name);
    static const char model[] = "model_";
    for (const char *at = text; *at; at++) {
        if (strncasecmp(at, name, n) != 0) continue;
        bool begins = at == text || strchr("/.", at[-1]);
        size_t before = (size_t)(at - text), m = sizeof model - 1;
        begins |= before >= m && !strncmp(at - m, model, m);
        if (begins && (!at[n] || strchr("/.", at[n]))) return true;
    }
    return false;
}

enum paddlerec_kind paddlerec_kind(struct paddlerec *p, const char **lost)
{
    char *path = realpath(p->file, NULL);
    const char *texts[] = {path ? path : p->file, paddlerec_text(p, "workspace"),
                           paddlerec_text(p, "runner.model_save_path")};
    enum paddlerec_kind kind = KIND_OTHER;
    bool found = false;
    *lost = NULL;
    for (size_t k = 0; k < 3 && !found; k++)
        for (size_t i = 0; i < sizeof models / sizeof *models && !found && texts[k];
             i++) {
            if (!names(texts[k], models[i].name)) continue;
            found = true;
            kind = models[i].kind;
            *lost = models[i].lost;
        }
    free(path);
    if (found) return kind;
    if (paddlerec_has(p, HYPER "cross_num")) return KIND_DCN_V2;
    if (paddlerec_has(p, HYPER "ctr_fc_sizes")) return KIND_ESMM;
    if (paddlerec_has(p, HYPER "feature_vocabulary")) return KIND_AITM;
    return paddlerec_has(p, HYPER "item_emb_size") ? KIND_DIN : KIND_OTHER;
}
