package import CairnKit

/// `cairn bench`
package struct BenchCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        "bench", "Run performance benchmarks on this machine.",
        discussion: """
            NAME is one of:
              ledger  in-process transactions per second, each P-256 signed, verified, ordered, \
            applied and durable. The bound is P-256 verification alone, on all cores. --prefill N \
            measures again with N transactions in the ledger.
              catchup transactions per second that a follower replicates, verifying each \
            signature and applying and comparing each block. Same bound as ledger.
              program calls per second of a WebAssembly program that reads and writes one new \
            entry, each a transaction as in ledger. The bound is ledger --writes 1.
              load    FHIR resources per second, loaded over HTTP into a separate server process \
            with all guarantees on. The bound is parsing and validation, on all cores.
              submit  transactions per second over HTTP, each a P-256 signed, encrypted 256-byte \
            record acknowledged with a receipt: in batches of 500, or with --single one per \
            request on 256 connections. The bound is P-256 verification alone, on all cores.
              consortium
                      final transactions per second of three members and three etcd processes, \
            each transaction as in submit. Also the latency at half load, the rate with the \
            founder killed, and CPU time and bytes per transaction. The bound is three members on \
            local ordering. Needs etcd, and runs five loads of --seconds each.
              channels
                      final program calls per second of two members on four private channels, \
            with local ordering. Also a third member's CPU time and disk for each call, there \
            and on main. The bound is one channel. Runs three loads of --seconds each; one \
            shorter than a minute may miss the cost of anchoring.
              read    resources read per second over HTTP with a token on 64 connections, and the \
            cost of their audit events (alternating runs with and without). --ledger reads \
            transactions by id, and their proofs. The bound is /livez on 64 connections.
              vault-put, vault-get
                      MB/s for a 256 MiB file, encrypted and erasure-coded 4+2 over six folders, \
            then read back without local copies, also with two folders emptied. The bound is \
            hashing, encryption, coding and disk I/O in sequence, each measured alone on all \
            cores.
              vault-repair
                      MB/s of fragments rebuilt after one of six folders is emptied. The bound is \
            computed the same way.
              file    MB/s for uploading such a file over HTTP, as `cairn put` does, and \
            downloading it. Same bound as vault-put.
              vault-small
                      1 kB records per second, encrypted and durably stored in batches of 500, \
            and the latency of a read from a local copy. The bound is hashing and encryption, on \
            all cores.
              vault-share
                      shares per second of a patient's 10,000 records, until the other member's \
            node has their key. The bound is encrypting and decrypting the key, plus disk I/O.
              vault-erase
                      erasures per second of one of those records, until no key can decrypt it. \
            The bound is re-encrypting the other records' keys on all cores, plus disk I/O.
              decision
                      access decisions per second for a patient with 1,000 consents. The latency \
            is that of a decision whose rules are not in memory. --prefill N puts N consents in \
            force, 1,000 per patient. The bound is deciding without the rule lookup.
              receipts
                      durable audit events per second, on 512 tasks. The bound is the disk alone.
              timing  how often the response time reveals whether a record is hidden or does not \
            exist, by id and by search. The bound is random guessing.
              match   `Patient/$match` requests per second on one connection, among 100,000 \
            Patients (or --prefill N), each for a registration with errors. The bound is a search \
            by identifier.
              epcis   serials commissioned per second through EPCIS capture, until there are a \
            million (or --prefill N); then the time to verify one of them. The bound is the \
            capture of events that the contract ignores.
              dispense
                      dispenses per second over HTTP at the prescriber's own pharmacy, each with \
            its ledger command, audit event and record. The bound is writing the record alone.
              claims  claims per second from a provider to an insurer, among three member \
            processes, each adjudicated under a signed policy and answered with a stored \
            ClaimResponse. The bound is storing the Claim alone.
              views   Observations per second that one core turns from an NDJSON file into CSV \
            with a ViewDefinition of ten columns, as `cairn view run` does. The bound is reading \
            and parsing the file alone.
              validate
                      resources per second that one core parses and validates against their \
            profiles: the examples of --package, or else sample vital signs. The bound is parsing \
            and the structural check of a write.
              devices readings per second from 64 devices, in signed SenML packs of 240 over \
            HTTP, checked against thresholds and summarised by the minute, each pack durable \
            before its answer. The bound is verifying and parsing the packs on one core.
              cohort  cohort queries per second at a member with 100,000 patients (or --prefill \
            N), each paid for on the ledger, with consent applied and its use logged. Also the \
            latency by code, by code and value, and with a breakdown. The bound is a FHIR count.
              hl7     ORU messages of three results per second over MLLP on 8 connections, each \
            matched, mapped and durable with its original before its ACK. The bound is writing \
            the reports and results alone, as FHIR transactions.
              dicom   CT slices of 512 by 512 pixels stored per second by STOW-RS, 20 a request \
            on two connections. Also one a request, and the time for the metadata of 600 slices \
            (or --prefill N). The bound is Orthanc; needs orthanc and orthanc-dicomweb.

            Benchmarks run in a temporary folder, which is removed afterwards. Each result comes \
            with a bound measured in the same run: on a busy machine, the ratio is more \
            meaningful than the absolute figure.
            """, examples: "ledger", "load --seconds 20 --json", "submit --single",
        "consortium --seconds 3")

    /// What can be measured.
    enum Name: String, ExpressibleByArgument, CaseIterable {
        case ledger, catchup, load, submit, consortium, read
        case vaultPut = "vault-put"
        case vaultGet = "vault-get"
        case vaultRepair = "vault-repair"
        case file
        case vaultSmall = "vault-small"
        case receipts, devices
        case vaultShare = "vault-share"
        case vaultErase = "vault-erase"
        case decision, timing, match, epcis, dispense, claims, views, cohort, hl7
        case dicom, validate, program, channels
    }

    @Argument(
        help: """
            ledger, catchup, load, submit, consortium, read, vault-put, vault-get, vault-repair, \
            file, vault-small, vault-share, vault-erase, receipts, decision, timing, match, \
            epcis, dispense, claims, views, cohort, hl7, dicom, validate, program, channels or \
            devices.
            """)
    var name: Name

    @Flag(help: "With submit: send one transaction per request.")
    var single = false

    @Option(help: "With consortium: transactions per request.")
    var batch = ConsortiumBench.batchUsual

    @Flag(help: "With read: read ledger transactions instead of resources.")
    var ledger = false

    @Option(
        help: """
            With ledger: number of transactions in the ledger for the second measurement. With \
            decision: number of consents in force. With match and cohort: number of Patients. \
            With epcis: number of packs. With dicom: number of slices.
            """)
    var prefill = 0

    @Option(help: "With ledger: record versions per transaction; 3 make a 300-byte intent.")
    var writes = LedgerLoad.writesUsual

    @Option(name: .customLong("package"), help: "With validate: a FHIR package, such as US Core.")
    var archive: String?

    @Option(help: "Duration of the measurement in seconds.")
    var seconds = 10

    @OptionGroup package var output: OutputOptions

    package init() {}

    package func validate() throws {
        guard (1...BenchCommand.secondsMax).contains(seconds) else {
            throw ValidationError("--seconds must be from 1 to \(BenchCommand.secondsMax)")
        }
        guard !single || name == .submit else {
            throw ValidationError("--single only applies to submit")
        }
        guard name == .consortium || batch == ConsortiumBench.batchUsual else {
            throw ValidationError("--batch only applies to consortium")
        }
        guard (1...ConsortiumBench.batchMax).contains(batch) else {
            throw ValidationError("--batch must be from 1 to \(ConsortiumBench.batchMax)")
        }
        guard archive == nil || name == .validate else {
            throw ValidationError("--package only applies to validate")
        }
        guard !ledger || name == .read else {
            throw ValidationError("--ledger only applies to read")
        }
        guard name == .ledger || writes == LedgerLoad.writesUsual else {
            throw ValidationError("--writes only applies to ledger")
        }
        guard [.ledger, .decision, .match, .epcis, .cohort, .dicom].contains(name) || prefill == 0
        else {
            throw ValidationError(
                "--prefill only applies to ledger, decision, match, epcis, cohort and dicom")
        }
        guard (0...BenchCommand.prefillMax).contains(prefill), (1...16).contains(writes) else {
            throw ValidationError(
                "--prefill must be at most \(BenchCommand.prefillMax), and --writes from 1 to 16")
        }
    }

    /// A token, and the validity window of what is stamped ahead, last that long.
    private static let secondsMax = 120
    private static let prefillMax = 100_000_000

    package func run() async throws {
        if Installation.isQuickBuild {
            Output.error("warning: \(Installation.quickBuildWarning)\n")
        }
        OpenFiles.raiseLimit()
        let folder = try BenchFolder()
        defer { folder.remove() }
        let result =
            switch name {
            case .ledger:
                try await LedgerBench.run(
                    seconds: seconds, writes: writes, prefill: prefill, folder: folder)
            case .catchup: try await CatchupBench.run(seconds: seconds, folder: folder)
            case .program: try await ProgramBench.run(seconds: seconds, folder: folder)
            case .load: try await LoadBench.run(seconds: seconds, folder: folder)
            case .submit:
                try await SubmitBench.run(seconds: seconds, single: single, folder: folder)
            case .consortium:
                try await ConsortiumBench(seconds: seconds, batch: batch).run(folder: folder)
            case .channels: try await ChannelsBench(seconds: seconds).run(folder: folder)
            case .read:
                try await ReadBench.run(seconds: seconds, ofLedger: ledger, folder: folder)
            case .vaultPut: try await VaultBench.put(seconds: seconds, folder: folder)
            case .vaultGet: try await VaultBench.get(seconds: seconds, folder: folder)
            case .vaultRepair: try await VaultBench.repair(seconds: seconds, folder: folder)
            case .file: try await FileBench.run(seconds: seconds, folder: folder)
            case .vaultSmall: try await VaultSmallBench.run(seconds: seconds, folder: folder)
            case .receipts: try await ReceiptBench.run(seconds: seconds, folder: folder)
            case .vaultShare: try await VaultKeysBench.share(seconds: seconds, folder: folder)
            case .vaultErase: try await VaultKeysBench.erase(seconds: seconds, folder: folder)
            case .decision:
                try await DecisionBench.run(seconds: seconds, consents: prefill, folder: folder)
            case .timing: try await TimingBench.run(seconds: seconds, folder: folder)
            case .epcis: try await EPCISBench.run(seconds: seconds, packs: prefill, folder: folder)
            case .dispense: try await DispenseBench.run(seconds: seconds, folder: folder)
            case .devices: try await DevicesBench.run(seconds: seconds, folder: folder)
            case .claims: try await ClaimsBench.run(seconds: seconds, folder: folder)
            case .hl7: try await HL7Bench.run(seconds: seconds, folder: folder)
            case .dicom: try await DICOMBench.run(slices: prefill, folder: folder)
            case .views: try ViewsBench.run(seconds: seconds, folder: folder)
            case .validate: try ValidateBench.run(seconds: seconds, package: archive)
            case .cohort:
                try await CohortBench.run(seconds: seconds, patients: prefill, folder: folder)
            case .match:
                try await MatchBench.run(seconds: seconds, patients: prefill, folder: folder)
            }
        if output.json {
            Output.json(result.json)
        } else {
            for line in result.lines { Output.line(line) }
        }
    }
}

/// One measured figure with its bound.
struct BenchResult: Sendable {
    let name: String
    let value: Double
    let unit: String
    let bound: Double
    let boundName: String
    let p50Ms: Double
    let p99Ms: Double
    let fsyncP99Ms: Double
    /// How many things were measured.
    let sample: Int
    let seconds: Double
    /// Further figures of this measurement.
    var details: [Detail] = []
    /// What a person reads, if not the usual lines.
    var text: [String]?

    struct Detail: Sendable {
        let name: String
        let words: String
        let value: Double
        let unit: String
    }

    var ratio: Double { bound > 0 ? value / bound : 0 }

    var lines: [String] {
        if let text { return text }
        return [
            "\(name): \(BenchResult.round(value, 0)) \(unit), \(sample) in "
                + "\(BenchResult.round(seconds, 1)) s",
            "bound: \(BenchResult.round(bound, 0)) \(unit) (\(boundName)); "
                + "ratio \(BenchResult.round(ratio, 2))",
            "latency: p50 \(BenchResult.round(p50Ms, 2)) ms, "
                + "p99 \(BenchResult.round(p99Ms, 2)) ms; "
                + "fsync p99 \(BenchResult.round(fsyncP99Ms, 2)) ms",
        ] + details.map { "\($0.words) \(BenchResult.round($0.value, 2)) \($0.unit)" } + [
            "machine: \(Machine.description)"
        ]
    }

    var json: [UInt8] {
        func number(_ value: Double) -> JSONValue { .number(BenchResult.round(value, 3)) }
        var object = JSONObject.report([
            "name": name, "value": number(value), "unit": unit, "bound": number(bound),
            "bound_name": boundName, "ratio": number(ratio), "p50_ms": number(p50Ms),
            "p99_ms": number(p99Ms), "fsync_p99_ms": number(fsyncP99Ms), "seconds": number(seconds),
        ])
        for detail in details { object.add(detail.name, number(detail.value)) }
        return object.adding(["sample": sample, "machine": Machine.description]).bytes
    }

    /// Decimal text with so many digits after the point.
    static func round(_ value: Double, _ digits: Int) -> String {
        guard value.isFinite else { return "0" }
        var scale = 1.0
        for _ in 0..<digits { scale *= 10 }
        let scaled = Int((value * scale).rounded())
        let whole = abs(scaled) / Int(scale)
        let rest = abs(scaled) % Int(scale)
        let sign = scaled < 0 ? "-" : ""
        if digits == 0 { return "\(sign)\(whole)" }
        let padded = String(repeating: "0", count: digits - "\(rest)".count) + "\(rest)"
        return "\(sign)\(whole).\(padded)"
    }
}

extension BenchResult {
    /// The rate and latencies of one measurement.
    ///
    /// - Parameter scale: how much of the unit each measured thing is.
    init(
        name: String, _ measured: Measured, scale: Double = 1, unit: String, bound: Double,
        boundName: String, fsyncP99Ms: Double, details: [Detail] = []
    ) {
        self.init(
            name: name, value: measured.perSecond * scale, unit: unit, bound: bound,
            boundName: boundName, p50Ms: measured.latencies.percentile(0.5),
            p99Ms: measured.latencies.percentile(0.99), fsyncP99Ms: fsyncP99Ms,
            sample: measured.done, seconds: measured.seconds, details: details)
    }
}

/// Times of single operations, in milliseconds.
struct Latencies: Sendable {
    private var milliseconds: [Double] = []

    mutating func add(_ duration: Duration) {
        let (seconds, attoseconds) = duration.components
        milliseconds.append(Double(seconds) * 1_000 + Double(attoseconds) / 1e15)
    }

    mutating func add(_ other: Latencies) { milliseconds += other.milliseconds }

    /// The value below which this part (0 to 1) of the operations stayed.
    func percentile(_ part: Double) -> Double {
        let sorted = milliseconds.sorted()
        guard !sorted.isEmpty else { return 0 }
        return sorted[min(sorted.count - 1, Int(Double(sorted.count) * part))]
    }
}
