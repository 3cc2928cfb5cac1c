#include "cairn_dcmtk.h"

#include <dcmtk/config/osconfig.h>
#include <dcmtk/dcmnet/assoc.h>
#include <dcmtk/dcmnet/cond.h>
#include <dcmtk/dcmnet/dcmlayer.h>
#include <dcmtk/dcmnet/dcmtrans.h>
#include <dcmtk/oflog/oflog.h>

#include <algorithm>
#include <cerrno>
#include <mutex>
#include <vector>

namespace {

// A shutdown waits for this, because DCMTK's connect() cannot be interrupted.
const int connect_seconds = 5;
// 128 presentation contexts with 50 transfer syntaxes each.
const size_t request_bytes_max = 256 << 10;

// DCMTK takes an accepted socket from a global variable.
std::mutex external_socket;

class Connection : public DcmTCPConnection {
public:
    explicit Connection(cairn_stream stream) : DcmTCPConnection(-1), stream(stream) {}

    ssize_t read(void *bytes, size_t count) override {
        return static_cast<ssize_t>(stream.read(stream.context, bytes, count));
    }

    ssize_t write(void *bytes, size_t count) override {
        if (stream.write(stream.context, bytes, count)) return static_cast<ssize_t>(count);
        errno = EPIPE;
        return -1;
    }

    // The stream waits, with its own deadline.
    OFBool networkDataAvailable(int) override { return OFTrue; }
    OFBool isTransparentConnection() override { return OFFalse; }

private:
    cairn_stream stream;
};

template <typename Element> std::vector<Element *> elements(LST_HEAD *list) {
    std::vector<Element *> all;
    void *node = list ? LST_Head(&list) : nullptr;
    if (node) LST_Position(&list, node);
    for (; node; node = LST_Next(&list)) all.push_back(static_cast<Element *>(node));
    return all;
}

}  // namespace

struct cairn_association : DcmTransportLayer {
    cairn_stream stream;
    T_ASC_Network *network = nullptr;
    T_ASC_Association *handle = nullptr;
    // Of a request. The handle owns them once it exists.
    T_ASC_Parameters *parameters = nullptr;
    std::vector<cairn_proposal> proposals;
    T_ASC_SC_ROLE roles[256] = {};
    std::unique_lock<std::mutex> accepting{external_socket, std::defer_lock};
    bool is_established = false;

    DcmTransportConnection *createConnection(DcmNativeSocketType socket, OFBool) override {
        // DCMTK has read the variable. A slow peer must not hold up the others.
        if (accepting) accepting.unlock();
        else stream.adopt(stream.context, socket);
        return new Connection(stream);
    }

    bool open(T_ASC_NetworkRole role) {
        return ASC_initializeNetwork(role, 0, DUL_TIMEOUT, &network).good() &&
               ASC_setTransportLayer(network, this, 0).good();
    }
};

cairn_association *cairn_association_new(cairn_stream stream) {
    static std::once_flag once;
    std::call_once(once, [] {
        OFLog::configure(OFLogger::OFF_LOG_LEVEL);
        dcmDisableGethostbyaddr.set(OFTrue);
        dcmConnectionTimeout.set(connect_seconds);
        dcmAssociatePDUSizeLimit.set(request_bytes_max);
    });
    auto self = new cairn_association;
    self->stream = stream;
    return self;
}

void cairn_association_free(cairn_association *self) {
    if (self->is_established) ASC_abortAssociation(self->handle);
    if (self->handle) ASC_destroyAssociation(&self->handle);
    else if (self->parameters) ASC_destroyAssociationParameters(&self->parameters);
    if (self->network) ASC_dropNetwork(&self->network);
    delete self;
}

bool cairn_association_receive(cairn_association *self, int socket) {
    self->accepting.lock();
    // While the variable is set, DCMTK opens no listening socket of its own.
    dcmExternalSocketHandle.set(socket);
    bool is_good = self->open(NET_ACCEPTOR) &&
                   ASC_receiveAssociation(self->network, &self->handle, ASC_MAXIMUMPDUSIZE).good();
    if (self->accepting) self->accepting.unlock();
    if (!is_good) return false;
    T_ASC_Parameters *parameters = self->handle->params;
    // ASC_getPresentationContext fails for more than 50 transfer syntaxes, which some propose.
    for (auto context :
         elements<DUL_PRESENTATIONCONTEXT>(parameters->DULparams.requestedPresentationContext)) {
        uint8_t id = context->presentationContextID;
        if (id % 2 == 0 || self->roles[id] != ASC_SC_ROLE_NONE) return false;
        T_ASC_SC_ROLE role = ASC_SC_ROLE_DEFAULT;
        for (auto other : {ASC_SC_ROLE_SCU, ASC_SC_ROLE_SCP, ASC_SC_ROLE_SCUSCP}) {
            if (ascRole2dulRole(other) == context->proposedSCRole) role = other;
        }
        self->roles[id] = role;
        bool is_provider = role == ASC_SC_ROLE_SCP || role == ASC_SC_ROLE_SCUSCP;
        for (auto syntax : elements<DUL_TRANSFERSYNTAX>(context->proposedTransferSyntax)) {
            self->proposals.push_back(
                {id, context->abstractSyntax, syntax->transferSyntax, is_provider});
        }
        ASC_refusePresentationContext(parameters, id, ASC_P_ABSTRACTSYNTAXNOTSUPPORTED);
    }
    return !self->proposals.empty();
}

const char *cairn_association_title(cairn_association *self, bool is_calling) {
    auto &parameters = self->handle->params->DULparams;
    return is_calling ? parameters.callingAPTitle : parameters.calledAPTitle;
}

const cairn_proposal *cairn_association_proposal(cairn_association *self, size_t index) {
    return index < self->proposals.size() ? &self->proposals[index] : nullptr;
}

bool cairn_association_accept(cairn_association *self, uint8_t id, const char *syntax) {
    T_ASC_Parameters *parameters = self->handle->params;
    if (!syntax) ASC_refusePresentationContext(parameters, id, ASC_P_TRANSFERSYNTAXESNOTSUPPORTED);
    return syntax && ASC_acceptPresentationContext(parameters, id, syntax, self->roles[id]).good();
}

bool cairn_association_acknowledge(cairn_association *self) {
    return self->is_established = ASC_acknowledgeAssociation(self->handle).good();
}

void cairn_association_reject(cairn_association *self, bool is_calling) {
    T_ASC_RejectParameters rejection = {
        ASC_RESULT_REJECTEDPERMANENT, ASC_SOURCE_SERVICEUSER,
        is_calling ? ASC_REASON_SU_CALLINGAETITLENOTRECOGNIZED
                   : ASC_REASON_SU_CALLEDAETITLENOTRECOGNIZED};
    ASC_rejectAssociation(self->handle, &rejection);
}

bool cairn_association_propose(
    cairn_association *self, uint8_t id, const char *abstract_syntax, const char *syntax,
    bool is_provider) {
    T_ASC_SC_ROLE role = is_provider ? ASC_SC_ROLE_SCP : ASC_SC_ROLE_DEFAULT;
    return (self->parameters ||
            ASC_createAssociationParameters(&self->parameters, ASC_MAXIMUMPDUSIZE).good()) &&
           ASC_addPresentationContext(self->parameters, id, abstract_syntax, &syntax, 1, role)
               .good();
}

bool cairn_association_request(
    cairn_association *self, const char *address, const char *calling, const char *called) {
    return self->is_established =
               self->parameters && self->open(NET_REQUESTOR) &&
               ASC_setAPTitles(self->parameters, calling, called, nullptr).good() &&
               ASC_setPresentationAddresses(self->parameters, "localhost", address).good() &&
               ASC_requestAssociation(self->network, self->parameters, &self->handle).good();
}

bool cairn_association_is_accepted(cairn_association *self, uint8_t id) {
    T_ASC_PresentationContext context;
    return ASC_findAcceptedPresentationContext(self->handle->params, id, &context).good();
}

void cairn_association_release(cairn_association *self) {
    if (self->is_established) self->is_established = ASC_releaseAssociation(self->handle).bad();
}

int cairn_association_read(cairn_association *self, cairn_fragment *fragment) {
    if (!self->is_established) return -1;
    DUL_ASSOCIATIONKEY **key = &self->handle->DULassociation;
    DUL_PDV value;
    if (DUL_NextPDV(key, &value).bad()) {
        OFCondition event = DUL_ReadPDVs(key, nullptr, DUL_BLOCK, 0);
        if (event == DUL_PEERREQUESTEDRELEASE) {
            self->is_established = false;
            ASC_acknowledgeRelease(self->handle);
            return 0;
        }
        if (event == DUL_PEERABORTEDASSOCIATION) self->is_established = false;
        if (event != DUL_PDATAPDUARRIVED || DUL_NextPDV(key, &value).bad()) return -1;
    }
    *fragment = {
        value.presentationContextID, value.pdvType == DUL_COMMANDPDV, value.lastPDV,
        static_cast<const uint8_t *>(value.data), value.fragmentLength};
    return value.fragmentLength <= ASC_MAXIMUMPDUSIZE ? 1 : -1;
}

bool cairn_association_write(
    cairn_association *self, uint8_t context, bool is_command, const uint8_t *bytes, size_t count,
    bool is_last) {
    if (!self->is_established) return false;
    size_t sent = 0;
    do {
        size_t length = std::min<size_t>(count - sent, self->handle->sendPDVLength);
        DUL_PDV value = {
            length, context, is_command ? DUL_COMMANDPDV : DUL_DATASETPDV,
            is_last && sent + length == count, const_cast<uint8_t *>(bytes + sent)};
        DUL_PDVLIST list = {1, nullptr, 0, {}, &value};
        if (DUL_WritePDVs(&self->handle->DULassociation, &list).bad()) return false;
        sent += length;
    } while (sent < count);
    return true;
}
