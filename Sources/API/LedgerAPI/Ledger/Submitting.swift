import AccessPolicy
import enum Contracts.StaffSignatures
import FeatureKit
import FoundationEssentials
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// POST of intents that their authors built and stamped.
extension LedgerHandler {
    private static let wrongChannel = NodeError(
        .refusedByLedger, "the intent names another channel",
        hint: "send it to the path of the channel that it names")

    func submit() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        let type = call.header(.contentType).flatMap { MediaRange.list($0).first }?.type
        guard type == Response.protobuf else {
            throw NodeError(
                .unsupportedMediaType, "the body must be a SubmitRequest in Protobuf",
                hint: "send Content-Type: application/x-protobuf (proto/cairn/v1/api.proto)")
        }
        return try await call.body.collect(limitBytes: GatewayLimits.submitBodyBytesMax) { body in
            let wire = try Wire.decode(
                WireSubmitRequest.self, from: body, what: "submit request",
                limitBytes: GatewayLimits.submitBodyBytesMax)
            guard wire.items.count <= GatewayLimits.submitItemsMax else {
                throw NodeError(
                    .tooLarge, "a request must not exceed \(GatewayLimits.submitItemsMax) items",
                    hint: "split it into several requests")
            }
            let items = try wire.items.map { try SubmissionReader.item($0) }
            var answers = await carryOut(items, caller, try reader)
            for (place, item) in items.enumerated() {
                guard case .success = answers[place] else { continue }
                do { try await ledger.settle(voteIn: item) } catch let error as NodeError
                    where items.count > 1
                {
                    answers[place] = .failure(error)
                }
            }
            return Response.bytes(Wire.encode(response(answers)), mediaType: Response.protobuf)
        }
    }

    /// Submits the items that the caller is allowed to; each succeeds or fails independently.
    private func carryOut(
        _ items: [SubmittedItem], _ caller: Caller, _ reader: RecordReader
    ) async -> [Result<SubmittedOutcome, NodeError>] {
        let refusals = items.map { item -> NodeError? in
            // A chain keeps what it refuses, so an intent must never reach another channel's.
            item.channel ?? ledger.name == ledger.name
                ? SubmissionReader.refusal(item, caller) : Self.wrongChannel
        }
        let permitted = zip(items, refusals).filter { $0.1 == nil }.map(\.0)
        var results =
            permitted.isEmpty
            ? []
            : await services.withWriteRules {
                await node.submit(permitted, caller: caller, reader: reader)
            }[...]
        return refusals.map { refusal in
            if let refusal { return .failure(refusal) }
            return results.popFirst()
                ?? .failure(NodeError(.damaged, "the item has no result"))
        }
    }

    private func response(
        _ results: [Result<SubmittedOutcome, NodeError>]
    ) -> WireSubmitResponse {
        var response = WireSubmitResponse()
        response.results = results.map { result in
            var wire = WireSubmitResult()
            switch result {
            case .success(let outcome): wire.receipt = outcome.receipt.wire
            case .failure(let error):
                // Clients know it by the ledger's reason.
                let code =
                    error.message == Self.wrongChannel.message
                    ? "wrong-channel" : error.code.rawValue
                wire.error = "\(code): \(error.message)"
                wire.hint = error.hint ?? ""
            }
            return wire
        }
        return response
    }
}

/// Reads items, and says which a caller may hand in.
enum SubmissionReader {
    static func item(_ wire: WireSubmitItem) throws -> SubmittedItem {
        let contents = try wire.contents.map { content in
            SubmittedContent(
                content: [UInt8](content.content),
                secret: try Digest(field: content.secret, of: "secret"), isSealed: content.sealed,
                mediaType: content.mediaType)
        }
        return SubmittedItem(
            intentBytes: [UInt8](wire.intent), stamps: try wire.stamps.map { try EStamp($0) },
            contents: contents,
            idempotencyKey: wire.idempotencyKey.isEmpty ? nil : wire.idempotencyKey)
    }

    /// Whether an intent changes a person's keys or recovery plan, or enrols a patient, which
    /// the ledger itself authorises.
    private static func isAboutKeys(_ intent: Intent) -> Bool {
        guard intent.contract == ContractNames.people,
            let command = try? Wire.decode(
                WirePeopleCommand.self, from: intent.command, what: "command",
                limitBytes: GatewayLimits.submitBodyBytesMax)
        else { return false }
        return switch command.command {
        case .addKey, .plan, .recover, .revokeKey: true
        case .enrol(let enrol):
            intent.contractVersion >= StaffSignatures.version
                && StaffSignatures.arePatientRoles(enrol.person.roles)
        default: false
        }
    }

    /// Whether an intent is a break-glass event. The ledger accepts any number from anybody, and
    /// each makes work for the officers and nodes of two members.
    private static func isGlass(_ intent: Intent) -> Bool {
        guard intent.contract == ContractNames.emergency,
            let command = try? Wire.decode(
                WireEmergencyCommand.self, from: intent.command, what: "command",
                limitBytes: GatewayLimits.submitBodyBytesMax)
        else { return false }
        if case .glass = command.command { return true }
        return false
    }

    /// Why an item may not be handed in; `nil` where it may. The ledger decides on its own
    /// afterwards.
    ///
    /// A request under the person's own key may leave the author's stamp to the node, for that
    /// person alone; a token may not.
    static func refusal(_ item: SubmittedItem, _ caller: Caller) -> NodeError? {
        guard let intent = try? item.intent.get().intent else {
            return NodeError(.badRequest, "the intent cannot be parsed")
        }
        let isStamped = item.stamps.contains { $0.purpose == .author }
        if isStamped, intent.author == caller.person, isAboutKeys(intent) { return nil }
        // Without a role, a person may only approve, as for a friend's key recovery. Otherwise a
        // policy that names them would count them for as long as they have a key.
        guard !caller.roles.isEmpty || intent.contract == ContractNames.approvals else {
            return NodeError(
                .forbidden, "you have no role at this member", hint: "ask an administrator")
        }
        if isGlass(intent) {
            return NodeError(
                .forbidden,
                "break-glass access cannot be submitted directly: the node must "
                    + "record it first",
                hint: "use cairn emergency or POST /api/v1/emergencies")
        }
        if ContractNames.byAuthors.contains(intent.contract) {
            let isTheirs =
                intent.author == caller.person
                || !ContractNames.byAuthorsAlone.contains(intent.contract)
            return isStamped && isTheirs
                ? nil
                : NodeError(
                    .forbidden, "commands of this contract require the author's own signature",
                    hint: "sign the intent with its author's key")
        }
        let governs = ContractNames.governing.contains(intent.contract)
        let roles: Set<Role> = governs ? [.administrator] : Permissions.authors
        guard caller.roles.contains(where: roles.contains) else {
            return NodeError(
                .forbidden, "your roles do not allow commands of this contract",
                hint: governs
                    ? "the administrator role is required"
                    : "a role that can write records is required")
        }
        if isStamped { return nil }
        guard caller.tier == .ownKey else {
            return NodeError(
                .forbidden,
                "a token is not sufficient for an intent that its author has not signed",
                hint: "sign the intent, or sign the request with a wallet key")
        }
        guard intent.author == caller.person else {
            return NodeError(
                .forbidden, "the intent's author is another person, who has not signed it",
                hint: "have its author sign it")
        }
        return nil
    }
}
