import CairnKit

/// Brings the chain in line with the ledger and the stored payments. No write waits for it.
///
/// Each round reads the nonce and the contract at one block, and sends one call that is still
/// missing there. It relies on no receipt, so a reorganisation, a dropped transaction, a restart
/// and a failover all look alike: the call is missing, and is sent again.
final class AnchorService: PrimaryWorker {
    /// What a round knows of the chain.
    struct Round: Sendable {
        let key: EVMKey
        let address: EVMAddress
        let chain, nonce: UInt64
        let latest: EVMClient.Block
        let final: EVMClient.Finality

        var lackOfFunds: String {
            "the anchor account \(address) on chain \(chain) needs more funds"
        }
    }

    let client: EVMClient
    let stores: AnchorStores
    let ledger: LedgerReader
    let retries: RetryQueue<String>
    /// As of the last round.
    let balanceWei = Mutex<UInt128?>(nil)
    /// Held while a genome's payment is collected, so that it has only one.
    let collecting = Mutex(())
    let member: Identifier
    let calls: MemberCalls
    /// The ledger's current height.
    let height: @Sendable () -> UInt64
    private let plan: AnchorPlan
    private let finality: Finality
    private let clock: @Sendable () -> UInt64
    private let sent = Mutex<
        (nonce: UInt64, price: UInt128, tip: UInt128, atMs: UInt64, block: UInt64)?
    >(nil)
    /// By invoice: the first block in which its lock was seen to have ended.
    let endings = Mutex<[String: EVMClient.Block]>([:])
    /// When the last round found the newest anchor final, and when the next may follow.
    private let settled = Mutex<(atMs: UInt64, size: UInt64, nextSeconds: UInt64)?>(nil)

    /// A little more than a block of Ethereum.
    private static let pause = Duration.seconds(15)
    /// Between the rounds of a node that has nothing to send, and at most between failed ones.
    private static let idlePause = Duration.minutes(10)
    /// An endpoint whose newest block is older has lost its peers.
    private static let headAgeMax = Duration.minutes(30)
    /// How long a transaction may wait before it is replaced at a higher price.
    static let patienceMs: UInt64 = 90_000
    /// A chain that cannot run the contract must not use up the account.
    private static let deploymentsMax: UInt64 = 4

    init(_ node: CairnNode, _ plan: AnchorPlan, _ http: OutsideClient) {
        self.plan = plan
        client = EVMClient(endpoint: plan.endpoint, http: http)
        stores = node.services[AnchorStores.self]
        member = node.identity.member
        ledger = node.reader
        finality = node.finality
        clock = node.records.clock
        calls = node.services[MemberCalls.self]
        height = { [engine = node.engine] in engine.head.tip.height }
        retries = RetryQueue("public-anchor", node.services, pauses: Self.pause...Self.idlePause)
    }

    static func of(_ services: FeatureServices) throws -> AnchorService {
        if let service = services.all(AnchorService.self).first { return service }
        throw NodeError(
            .notFound, "this node has no public anchor", hint: "start it with --anchor-rpc")
    }

    func account() throws -> AnchorAccount {
        if let account = try stores.account.read(member) { return account }
        try stores.account.update(member) { $0 = $0 ?? AnchorAccount() }
        return try account()
    }

    func run(_ environment: WorkerEnvironment) async {
        // Wait until the node has caught up: a restored node that is behind would refund a lock
        // that it has already released.
        while !environment.servesRecords(), (try? await Task.sleep(for: .seconds(1))) != nil {}
        repeat {
            await retries.retry("round") { if try isDue() { try await advance() } }
        } while (try? await Task.sleep(for: Self.pause)) != nil
    }

    /// Whether a round may have something to do. It asks no endpoint.
    func isDue() throws -> Bool {
        guard let last = settled.withLock({ $0 }), try openPayments().isEmpty,
            (last.atMs..<last.atMs + Self.idlePause.ms).contains(clock())
        else { return true }
        return try clock() / 1_000 >= last.nextSeconds && finality.final()?.size ?? 0 > last.size
    }

    /// One round. A payment or anchor that fails does not hold back the others.
    func advance() async throws {
        settled.withLock { $0 = nil }
        let round = try await observe()
        guard let contract = try await contract(round) else {
            return try await send(AnchorContract.creation, round)
        }
        var failure: (any Error)? = nil
        var hasSent: Bool = false
        func attempt(_ next: () async throws -> EVMCall?) async {
            if failure.map(EVMClient.isOutage) == true { return }
            do {
                guard let call = try await next(), !hasSent else { return }
                try await send(call, round)
                hasSent = true
            } catch { failure = failure ?? error }
        }
        for (name, payment) in try openPayments() {
            await attempt { try await nextCall(for: payment, name, round) }
        }
        await attempt { try await nextAnchor(contract, round) }
        if let failure { throw failure }
    }

    func observe() async throws -> Round {
        let key = try account().key
        let address = try key.address()
        let latest = try await client.block()
        guard latest.seconds * 1_000 + Self.headAgeMax.ms >= clock() else {
            throw EVMClient.failure(
                "is stale: its newest block is from "
                    + "\(FHIRTime.minute(Int64(latest.seconds) * 1_000))"
            )
        }
        let number = latest.number.quantity
        let balance: UInt128 = try await client.number("eth_getBalance", "\(address)", number)
        balanceWei.withLock { $0 = balance }
        return Round(
            key: key, address: address, chain: try await client.number("eth_chainId"),
            nonce: try await client.number("eth_getTransactionCount", "\(address)", number),
            latest: latest, final: try await client.finality(below: latest))
    }

    /// Finds the deployed contract. The account sends nothing else before the deployment, so the
    /// contract's address derives from one of its first nonces.
    private func contract(_ round: Round) async throws -> AnchorContract? {
        let first = min(try account().firstNonces[round.chain] ?? 0, round.nonce)
        for nonce in first..<min(round.nonce, first + Self.deploymentsMax) {
            let address = EVMAddress(word: keccak256(rlp([round.address.bytes, nonce.scalar])))
            if let found = try await AnchorContract(address, at: round.latest, client) {
                return found
            }
        }
        guard round.nonce < first + Self.deploymentsMax else {
            throw NodeError(.unavailable, "this chain has repeatedly failed to create the contract")
        }
        return nil
    }

    /// Gives up a contract that this node's log can never extend.
    func redeploy() async throws {
        let round = try await observe()
        guard let contract = try await contract(round), case let size = try await contract.size(),
            let last = try await contract.anchor(size: size),
            try finality.root(size: size) != last.root
        else {
            throw NodeError(
                .conflict, "the log lacks no anchor, so the contract stays",
                hint: "see `cairn anchor status`")
        }
        try stores.account.update(member) {
            $0?.firstNonces[round.chain] = round.nonce
            $0?.deployment = nil
        }
    }

    private func nextAnchor(_ contract: AnchorContract, _ round: Round) async throws -> EVMCall? {
        let size = try await contract.size()
        let last = try await contract.anchor(size: size)
        let isFinal = round.final.covers(seconds: last?.seconds ?? round.latest.seconds)
        let known = try account().deployment
        let latest = AnchorAccount.Deployment(
            chain: round.chain, contract: contract.address, size: size, root: last?.root)
        if isFinal
            ? known != latest
            : known != nil && (known?.chain, known?.contract) != (latest.chain, latest.contract)
        {
            try stores.account.update(member) { $0?.deployment = isFinal ? latest : nil }
        }
        if let last {
            guard try finality.root(size: size) == last.root else {
                throw NodeError(
                    .rolledBack,
                    "this node's log lacks the anchored checkpoint of \(size) leaves; restore a "
                        + "newer backup, or run `cairn anchor redeploy`")
            }
            // Wait for finality before anchoring again, since only the newest anchor can be looked
            // up.
            guard isFinal else { return nil }
            let nextSeconds = last.seconds + plan.intervalSeconds
            settled.withLock { $0 = (clock(), size, nextSeconds) }
            guard clock() / 1_000 >= nextSeconds else { return nil }
        }
        guard let next = try finality.final(), next.size > size else { return nil }
        guard let path = try ledger.tiles(size: next.size).consistency(from: size) else {
            throw NodeError(.damaged, "a tile of the log is missing")
        }
        return contract.anchoring(size: next.size, root: next.root, path: path)
    }

    /// Sends a call with the round's nonce, unless a transaction with it may still be mined.
    private func send(_ call: EVMCall, _ round: Round) async throws {
        let pending = sent.withLock { $0?.nonce == round.nonce ? $0 : nil }
        if let pending, (pending.atMs..<pending.atMs + Self.patienceMs).contains(clock()) { return }
        guard pending?.block != round.latest.number else {
            throw EVMClient.failure("is stale: it has had no new block since the last transaction")
        }
        let market = UInt128(try await client.number("eth_gasPrice") as UInt64)
        let tooDear = NodeError(.unavailable, "gas costs more than --anchor-max-gwei allows")
        guard market <= plan.gasPriceWeiMax else { throw tooDear }
        // A base fee rises by up to an eighth a block, and a replacement must offer a tenth more.
        func raised(_ wei: UInt128) -> UInt128 {
            min(wei + wei / 8 + min(wei, 1), plan.gasPriceWeiMax)
        }
        let price = raised(max(market, pending?.price ?? 0))
        let tip = round.latest.baseFeeWei.map {
            min(price, raised(max(market - min(market, UInt128($0)), pending?.tip ?? 1)))
        }
        func require(_ wei: UInt128) throws {
            guard wei > balanceWei.withLock({ $0 ?? 0 }) else { return }
            throw NodeError(.unavailable, round.lackOfFunds)
        }
        try require(call.wei + price)
        let estimate: UInt32 = try await client.number(
            "eth_estimateGas", call.json(from: round.address))
        let gas = UInt128(estimate) * 5 / 4
        try require(call.wei + gas * price)
        let signed = try round.key.sign(
            call, chain: round.chain, nonce: round.nonce, gas: gas, price: price, tip: tip)
        do {
            try await client.ask("eth_sendRawTransaction", ["0x" + Hex.encode(signed)])
        } catch let error as NodeError
            where EVMClient.priceRefusals.contains(where: error.message.hasSuffix)
        {
            // A transaction from before a restart holds the nonce. The next offer is higher.
        }
        guard price == 0 || pending?.price != price else { throw tooDear }
        sent.withLock { $0 = (round.nonce, price, tip ?? 0, clock(), round.latest.number) }
    }
}

extension AnchorService: PublicAnchorSource {
    var anchoredSize: UInt64? {
        FailureLog.attempt("reading the public anchor") { () -> UInt64? in
            guard let known = try stores.account.read(member)?.deployment, let root = known.root
            else { return nil }
            return try finality.root(size: known.size) == root ? known.size : nil
        }
    }
}
