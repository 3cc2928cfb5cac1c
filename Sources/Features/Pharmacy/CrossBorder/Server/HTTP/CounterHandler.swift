import Bridges
import BridgesContract
import CairnKit
import CrossBorderContract
import Insurance
import Prescriptions
import PrescriptionsContract
import SupplyChainContract

/// Handles a pharmacist's requests in the dispensing network. The node stores only the ledger's
/// entries, and asks the issuer for the rest each time.
struct CounterHandler: RouteHandler {
    let context: RouteContext

    init(context: RouteContext) throws {
        self.context = context
        try reader.requireNotSuspended(caller.person)
    }

    private var requests: FillLedger { FillLedger(records: records, side: .request) }

    var bridges: [WireBridgeState] {
        get throws { try records.state.overlay.bridges().filter(\.isOpen) }
    }

    /// The dispense in the path.
    var id: Identifier {
        get throws {
            guard let id = Identifier(hex: call.argument(0)) else { throw FillLedger.unknown }
            return id
        }
    }

    private func ask<Answer: Decodable>(
        _ member: Identifier, in network: Digest, _ request: PharmacyCall.Request
    ) async throws -> Answer {
        let person = try caller.person
        let question = PharmacyCall(
            pharmacist: person, pharmacistName: await name(of: person, isOwn: false),
            request: request)
        return try await services[BridgeCalls.self]
            .ask(member, in: network, PharmacyCall.name, question)
    }

    private func proof(_ token: ForeignToken) -> Identifier {
        token.proof(of: requests.member, in: requests.engine.network)
    }

    private func audit(_ id: Identifier) throws {
        var note = AccessNote(.opening, of: nil, nil)
        note.step = .order
        try reader.trail.add(note, record: id)
    }

    /// Finds a token's issuer, and fetches the prescription.
    func open(_ text: String, over name: String?) async throws
        -> (counter: ForeignCounter, issuer: Identifier, network: Digest)
    {
        let token = try ForeignToken(text: text)
        let all = try bridges
        try requests.requireActive()
        let named = all.filter { name == nil || $0.name == name }
        guard let bridge = named.first, named.count == 1 else {
            let names = all.isEmpty ? "none" : all.map(\.name).joined(separator: ", ")
            throw NodeError(
                .conflict, "name an open bridge to the patient's network",
                hint: "open bridges: \(names)")
        }
        let issuer = try await issuer(of: token, over: bridge)
        let shown: PharmacyCall.Shown = try await ask(
            issuer, in: bridge.id, .lookup(record: token.record, proof: proof(token)))
        guard shown.proof == token.proof(of: issuer, in: bridge.id) else {
            throw ForeignToken.unknown
        }
        try audit(token.hash(for: requests.member, "audit"))
        let counter = try ForeignCounter(
            shown.prescription, token, issuer: issuer,
            named: requests.name(of: issuer, in: bridge.id), context)
        return (counter, issuer, bridge.id)
    }

    private func issuer(of token: ForeignToken, over bridge: WireBridgeState) async throws
        -> Identifier
    {
        var failure = ForeignToken.unknown
        for member in bridge.members.prefix(Self.locatorsMax) {
            do {
                return try await ask(member.id, in: bridge.id, .locate(record: token.record))
            } catch let error as NodeError {
                failure = error
            }
        }
        throw failure
    }

    /// Any member knows a record's custodian, unless it is down or behind.
    private static let locatorsMax = 3

    /// Dispenses, or makes sure that this request never will.
    ///
    /// - Parameter form: the values of the page that showed the prescription, if there was one.
    func dispense(_ order: ForeignOrder, key: String?, from form: FormValues? = nil) async throws
        -> ForeignDispense
    {
        let token = try ForeignToken(text: order.token)
        let member = requests.member
        let seconds = order.wait ?? ForeignOrder.waitSeconds.usual
        guard (1...ForeignOrder.waitSeconds.max).contains(seconds) else {
            throw NodeError(.badRequest, "wait must be 1 to \(ForeignOrder.waitSeconds.max)")
        }
        try requireMayWrite()
        let attempt = try key.map { "\(try caller.person)/\($0)" } ?? "\(Identifier.random())"
        let id = token.hash(for: member, "id/\(attempt)")
        let goods = [order.quantity, order.pack ?? "", order.product ?? ""].joined(separator: "/")
        let terms = token.hash(for: member, "terms/\(attempt)/\(goods)")
        var isNew = false
        var notes = [String]()
        var failure = NodeError?.none
        if try requests.fill(id) == nil {
            let (counter, issuer, network) = try await open(order.token, over: order.bridge)
            if let form { try counter.requireUnchanged(since: form) }
            let (supply, check) = try await counter.approve(
                order.quantity, of: order.product, pack: order.pack,
                substitution: order.substitution,
                override: order.override, alerts: order.alerts)
            var fill = WireForeignFill()
            fill.network = network.bytes.field
            fill.partner = issuer.bytes.field
            fill.terms = terms.bytes.field
            fill.waitMs = UInt32(Duration.seconds(seconds).ms)
            if let pack = try supply.pack { fill.pack = pack.token.bytes.field }
            isNew = try await counter.holding(packOf: supply) {
                try await submit(.request(fill), id)
            }
            notes = check
            let lock = PharmacyCall.Request.lock(
                record: token.record, proof: proof(token), id: id, supply: supply)
            do {
                if isNew { let _: Bool = try await ask(issuer, in: network, lock) }
            } catch let error as NodeError {
                failure = error
            }
        }
        guard try requests.fill(id)?.terms == terms.bytes.field else {
            throw NodeError(
                .unprocessable, "the Idempotency-Key was used for another request",
                hint: "use a new key for a new dispense")
        }
        try await decide(id, within: .seconds(failure == nil ? seconds : 0), failure)
        try await settle(id, "the dispense", warning: "do not hand anything over")
        var report = try await show(id)
        report.replay = !isNew
        report.notes = report.notes + notes
        return report
    }

    /// The ledger decides between the lock's arrival and the request's withdrawal.
    private func decide(_ id: Identifier, within time: Duration, _ failure: NodeError?) async throws
    {
        if try await requests.outcome(of: id, within: time).stage == .pending {
            try await submit(.withdraw(true), id)
        }
        let stage = try requests.fill(id)?.stage
        guard stage != .dispensed else { return }
        let cause =
            stage == .released ? "the lock did not arrive in time" : "this request was undone"
        let lead = "nothing was dispensed; "
        throw NodeError(
            .conflict, lead + (failure?.message ?? cause).trimmingPrefix(lead),
            hint: failure?.hint ?? "hand nothing over; try again as a new request")
    }

    /// The lock comes with a proof of finality in the issuing network. This waits for it here.
    private func settle(_ id: Identifier, _ what: String, warning: String) async throws {
        guard let fill = try requests.fill(id) else { return }
        try await node.main.settle(fill.decision, what, warning: warning)
    }

    private func requireMayWrite() throws {
        guard try caller.tier.rawValue < records.state.accessPolicy(of: caller.member).writeTier
        else { return }
        throw NodeError(
            .forbidden, "this member requires stronger authentication for writes",
            hint: "sign the request with your wallet")
    }

    /// Returns `false` if the entry is past this step.
    @discardableResult
    private func submit(_ command: WireCrossBorderCommand.OneOf_Command, _ id: Identifier)
        async throws -> Bool
    {
        let refusal = try await requests.engine
            .act(CrossBorderContract.name, command.encoded(for: id), nowMs: clock()).refusal
        guard let refusal, refusal != .fillExists else { return refusal == nil }
        if let words = Packs.explain(refusal) {
            throw NodeError(
                .conflict, "nothing changed; the pack was refused: \(words)",
                hint: "`cairn pack journey` shows where it is")
        }
        throw NodeError(
            .conflict,
            refusal == .fillTooOld
                ? "a dispense can be undone for 10 days, and this one is older"
                : "nothing changed: the ledger refused it (\(refusal))",
            hint: "contact the prescriber")
    }

    func undo() async throws -> ForeignDispense {
        try requireMayWrite()
        guard try requests.fill(id)?.stage == .dispensed else { return try await show(id) }
        let report = try await take(.read, on: id)
        guard !["paid", "settled"].contains(report.details?.claim?.status) else {
            throw NodeError(
                .conflict, "this dispense was paid for, so it cannot be undone",
                hint: "repay the insurer; the patient needs a new prescription")
        }
        try await submit(.undo(true), id)
        try await settle(id, "undoing the dispense", warning: "do not dispense it again")
        return try await show(id)
    }

    func list() throws -> ForeignDispenses {
        let newest = try requests.all().sorted { $0.fill.atMs > $1.fill.atMs }
        return ForeignDispenses(dispenses: try newest.map(report))
    }

    /// A dispense, also while its issuer does not answer.
    func show(_ id: Identifier) async throws -> ForeignDispense {
        do { return try await take(.read, on: id) } catch let error as NodeError {
            guard let fill = try requests.fill(id) else { throw error }
            var report = try report(id, fill)
            if report.state != .released { report.notes = ["No details: \(error.message)."] }
            return report
        }
    }

    func take(_ step: PharmacyCall.Step, on id: Identifier) async throws -> ForeignDispense {
        guard let fill = try requests.fill(id), let issuer = Identifier(fill.partner) else {
            throw FillLedger.unknown
        }
        var report = try report(id, fill)
        switch step {
        case .read: break
        case .claim where fill.stage != .dispensed:
            throw NodeError(
                .conflict, "nothing can be claimed: it is \(report.state.rawValue)",
                hint: "bill only what was dispensed")
        case .claim, .confirm: try requireMayWrite()
        }
        try audit(id)
        report.details = try await ask(issuer, in: fill.otherNetwork, .dispense(id: id, step: step))
        return report
    }

    private func report(_ id: Identifier, _ fill: WireForeignFill) throws -> ForeignDispense {
        let state: ForeignDispense.State =
            switch fill.stage {
            case .pending: requests.engine.head.tip.timeMs > fill.untilMs ? .released : .requested
            case .dispensed: try node.main.isSettled(fill.decision) ? .dispensed : .requested
            case .released: .released
            case .undoing: .undoing
            case .undone: .undone
            case .unknown, .UNRECOGNIZED: .undoUnconfirmed
            }
        return ForeignDispense(
            id: id, state: state,
            issuer: try requests.name(of: Identifier(fill.partner), in: fill.otherNetwork),
            timeMs: Int64(clamping: fill.atMs),
            recalledMs: try requests.recall(of: fill).map { Int64(clamping: $0.atMs) })
    }
}

extension WireForeignFill {
    /// Its newest step. The other party is in another network.
    fileprivate var decision: Decision { Decision(at: .time(changedMs), isOwn: true) }
}
