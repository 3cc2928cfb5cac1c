import CairnKit

extension AnchorService {
    /// The time allowed for getting a transaction onto the chain.
    static let graceSeconds = Duration.days(1).ms / 1_000

    /// The most urgent first.
    func openPayments() throws -> [(key: Identifier, value: Payment)] {
        try stores.allPayments().filter(\.value.state.isOpen)
            .sorted { $0.value.deadlineSeconds < $1.value.deadlineSeconds }
    }

    /// The contract that an invoice names.
    func contract(of invoice: Invoice, _ round: Round) async throws
        -> AnchorContract
    {
        guard invoice.chain == round.chain else {
            throw NodeError(
                .conflict,
                "the payee is on chain \(invoice.chain), and this node on \(round.chain)",
                hint: "both need an --anchor-rpc on one chain")
        }
        guard let contract = try await AnchorContract(invoice.contract, at: round.latest, client)
        else {
            throw NodeError(
                .conflict, "\(invoice.contract) is not an anchor contract",
                hint: "ask the payee")
        }
        return contract
    }

    func finalLock(_ invoice: Invoice, _ round: Round) async throws -> AnchorContract.Lock {
        var lock = try await contract(of: invoice, round).lock(invoice.hash, wei: invoice.wei)
        guard round.final.number < round.latest.number else { return lock }
        if [.paid, .refunded].contains(lock.state) {
            if try await isEndFinal(of: invoice, round) { return lock }
            lock.state = .locked
            lock.isEnding = true
        }
        let term = AnchorContract.Lock.termSeconds
        if lock.expirySeconds < term || !round.final.covers(seconds: lock.expirySeconds - term) {
            lock.state = .absent
        }
        return lock
    }

    /// The contract does not record when a lock ended. So the end counts as final once a block in
    /// which it was observed is final, and still on the chain.
    private func isEndFinal(of invoice: Invoice, _ round: Round) async throws -> Bool {
        if try stores.allPayments().values.contains(where: {
            $0.invoice == invoice && [.paid, .refunded].contains($0.state)
        }) {
            return true
        }
        if let seen = endings.withLock({ $0["\(invoice)"] }) {
            guard seen.number <= round.final.number else { return false }
            if try await client.block(seen.number.quantity).hash == seen.hash { return true }
        }
        endings.withLock { $0["\(invoice)"] = round.latest }
        return false
    }

    /// Refuses unless a lock is final and leaves time to redeem it. Returns its expiry in seconds.
    @discardableResult
    func requireLocked(_ invoice: Invoice) async throws -> UInt64 {
        let round = try await observe()
        let lock = try await finalLock(invoice, round)
        guard lock.state == .locked else {
            throw NodeError(
                .conflict, "the lock is \(lock.state) in the chain's final block",
                hint: "finality can take minutes; the payer's `cairn anchor status` shows more")
        }
        guard lock.expirySeconds > round.latest.seconds + Self.graceSeconds else {
            throw NodeError(
                .conflict, "the lock has less than a day left",
                hint: "begin again with another amount")
        }
        return lock.expirySeconds
    }

    /// Has the worker send an invoice's amount. Safe to repeat.
    ///
    /// - Parameter prepare: called before the payment is stored.
    func pay(
        _ invoice: Invoice, as kind: Payment.Kind = .outgoing,
        prepare: (inout Payment) async throws -> Void
    ) async throws -> Payment {
        let round = try await observe()
        let lock = try await finalLock(invoice, round)
        guard lock.state != .refunded else {
            throw NodeError(
                .conflict, "this invoice was refunded", hint: "ask for one with another amount")
        }
        let name = try Payment.name(kind, invoice.hash)
        if try Self.standing(stores.payments.read(name), invoice) == nil, lock.state == .absent,
            invoice.wei >= balanceWei.withLock({ $0 ?? 0 })
        {
            throw NodeError(.conflict, round.lackOfFunds, hint: "it pays the amount and the gas")
        }
        var payment = Payment(
            kind: kind, invoice: invoice, deadlineSeconds: round.latest.seconds + Self.graceSeconds,
            state: lock.state == .absent ? .waiting : .locked)
        try await prepare(&payment)
        try stores.payments.update(name) { stored in
            payment = try Self.standing(stored, invoice) ?? payment
            stored = payment
        }
        return payment
    }

    /// A stored payment, unless it has failed. It must be for this invoice.
    static func standing(_ stored: Payment?, _ invoice: Invoice) throws -> Payment? {
        guard let stored, !stored.state.hasFailed else { return nil }
        guard stored.invoice == invoice else {
            throw NodeError(
                .conflict, "this already has the invoice \(stored.invoice)", hint: "use that one")
        }
        return stored
    }

    /// The preimage of the lock's hash; `nil` until the ledger has accepted a transaction that
    /// reveals it.
    private func preimage(of payment: Payment, _ name: Identifier) async throws -> Digest? {
        guard var reveal = payment.reveal, case let tip = height(), reveal.height < tip else {
            return payment.preimage
        }
        var found = payment.preimage
        while found == nil, reveal.height < tip {
            reveal.height += 1
            found = try ledger.acceptedTransactions(of: ledger.whole(reveal.height))
                .first { Payment.hash(reveal.salt, nonce: $0.intent.nonce) == payment.invoice.hash }
                .map { Payment.preimage(reveal.salt, nonce: $0.intent.nonce) }
            await Task.yield()
            try Task.checkCancellation()
        }
        try stores.payments.update(name) {
            $0?.preimage = found
            $0?.reveal = found == nil ? reveal : nil
        }
        return found
    }

    /// Notes a payment's state in the final block, and returns what the latest one still lacks.
    func nextCall(for payment: Payment, _ name: Identifier, _ round: Round) async throws -> EVMCall?
    {
        let hash = payment.invoice.hash
        let wei = payment.invoice.wei
        let isIncoming = payment.kind == .incoming
        let deadline = payment.deadlineSeconds
        let final = try await finalLock(payment.invoice, round)
        if final.isEnding { return nil }
        let isOver = final.state == .locked && round.final.seconds > final.expirySeconds
        // A payer looks for the preimage only before a refund: if it has released the payment, it
        // pays out the lock instead of refunding it.
        let preimage = isIncoming || isOver ? try await preimage(of: payment, name) : nil
        let state: Payment.State =
            switch final.state {
            case .absent: round.final.seconds > deadline ? .expired : .waiting
            case _ where !isIncoming && final.payer != round.address: .superseded
            case .locked: isIncoming && isOver && preimage == nil ? .expired : .locked
            case .paid: .paid
            case .refunded: .refunded
            }
        if state != payment.state {
            try stores.payments.update(name) {
                $0?.state = state
                if !state.isOpen { $0?.reveal = nil }
            }
        }
        guard state.isOpen else { return nil }
        let contract = try await contract(of: payment.invoice, round)
        let lock = try await contract.lock(hash, wei: wei)
        switch lock.state {
        case .locked:
            if let preimage {
                return contract.call("redeem(bytes32,uint256)", [preimage.bytes, wei.scalar])
            }
            guard isOver else { return nil }
            return contract.call("refund(bytes32,uint256)", [hash.bytes, wei.scalar])
        case .absent where !isIncoming && round.latest.seconds < deadline:
            let terms = [hash.bytes, deadline.scalar]
            return payment.receiver.map {
                contract.call("withdraw(bytes32,uint256,address)", terms + [$0.bytes], wei: wei)
            } ?? contract.call("lock(bytes32,uint256)", terms, wei: wei)
        default: return nil
        }
    }
}
