import CairnKit
import FoundationEssentials
import LocalEtcd
import UnixSignals

/// `cairn demo [--etcd] [--basic] [--abroad] [--data DIR] [--port N] [--json]`
package struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Run a sample network with sixty invented patients on this machine.",
        discussion: """
            The members are a hospital, a clinic, a pharmacy, a drug manufacturer, two \
            insurers and a research institute. The start page lists sample people to log in as \
            with one click, and each finds work waiting. The nodes listen on localhost only.

            Each member is a separate `cairn serve` process with its own keys and data, and logs \
            to a file such as DIR/hospital.out. If one member exits, the others keep running. \
            Ctrl-C stops all; the next run continues with the same data.

            With --etcd, a medical practice joins too, the members order their transactions on \
            three etcd processes, and any one process can fail. This needs etcd on the PATH. \
            That network keeps its data apart, in DIR/consortium.

            With --json, the command prints one line when the network is ready and keeps running. \
            The line lists the members (name, kind, url, wallet, pid, and the arguments that \
            start it again) and the people (name, role, member, url, wallet, link, and for a \
            patient their FHIR id as patient). With --etcd it also lists the etcd processes \
            (url, pid), and with --abroad the second network's members and people under abroad.

            """,
        examples: """
              cairn demo
              cairn demo --etcd --basic
              cairn demo --data demo --port 9000 --json
            """)

    @Flag(help: "Order transactions on three etcd processes.")
    var etcd = false

    @Flag(
        help: "Leave out the pharmacy, manufacturer, insurers and institute, unless they joined.")
    var basic = false

    @Flag(help: "Add a second network, with a hospital and a pharmacy, and a bridge to it.")
    var abroad = false

    @Option(help: "The folder for all data (CAIRN_DATA; default: ./data).")
    var data: String?

    @Option(
        help: "The first of three consecutive ports, six with --etcd (CAIRN_PORT; default: 8080).")
    var port: Int?

    @OptionGroup var output: OutputOptions

    private static let portDefault = 8080
    /// Leaves room for the ports that follow the first.
    private var firstPorts: ClosedRange<Int> { 1...65_536 - DemoLayout.portCount(usingEtcd: etcd) }

    func validate() throws {
        _ = try firstPort()
        if data?.isEmpty == true { throw ValidationError("--data must name a folder") }
    }

    private func firstPort() throws -> Int {
        guard let text = port.map(String.init) ?? Environment.value("CAIRN_PORT") else {
            return Self.portDefault
        }
        guard let first = Int(text), firstPorts.contains(first) else {
            throw ValidationError(
                "\(port == nil ? "CAIRN_PORT" : "--port") is \(text); expected a number from "
                    + "\(firstPorts.lowerBound) to \(firstPorts.upperBound)")
        }
        return first
    }

    func run() async throws {
        if etcd, !LocalEtcd.isInstalled { throw CommandFailure(starting: LocalEtcd.notInstalled) }
        let root = data ?? Environment.value("CAIRN_DATA") ?? "./data"
        let folder = etcd ? "\(root)/consortium" : root
        let layout = try DemoLayout(
            folder: URL(filePath: folder).absoluteURL.standardized.path, firstPort: try firstPort(),
            usesEtcd: etcd, isBasic: basic)
        let asJSON = output.json
        let abroad = abroad
        // Installed before the first child starts, so that a signal never leaves one behind.
        let signals = await UnixSignalsSequence(trapping: .sigint, .sigterm)
        DemoProcess.ignoreBrokenPipes()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in signals { return } }
            group.addTask { try await Self.serve(layout, withAbroad: abroad, asJSON: asJSON) }
            defer { group.cancelAll() }
            try await group.next()
        }
        if !asJSON {
            Output.line("")
            let all = layout.members.count > 2 || abroad ? "All" : "Both"
            Output.line("\(all) stopped; their data is in \(folder).")
        }
    }

    /// Runs the network until the task is cancelled or every member has exited.
    private static func serve(_ layout: DemoLayout, withAbroad: Bool, asJSON: Bool) async throws {
        let network = try DemoNetwork(layout)
        defer { network.stop() }
        let sample = DemoSample(layout: layout)
        let people = DemoPeople(layout: layout)
        let progress = DemoProgress(layout: layout, withAbroad: withAbroad, prints: !asJSON)
        let isNew = !FileManager.default.fileExists(atPath: layout.genesis(.hospital))
        async let generated: Void = isNew ? sample.generate() : ()
        try await network.start(founderIsReady: progress.begin)
        try await generated
        try progress.show(.patients)
        // People are enrolled after the load. Loading again would undo corrections and erasures.
        if try await !people.isEnrolled(layout.users[0]) {
            try await sample.load(showingProgress: !asJSON)
        }
        let commerce = layout.isBasic ? nil : try DemoCommerce(layout: layout)
        let research = layout.isBasic ? nil : try DemoResearch(layout: layout)
        try progress.show(.people)
        if let research {
            try await DemoGovernance(layout: layout).activateContracts()
            try await research.defineRole()
        }
        try await concurrently(layout.users, people.enrol)
        // The other users' logins need what the next step prepares, such as the patient's second
        // account.
        if isNew { try people.offerLogins(DemoUser.clinical.filter { $0.role != "patient" }) }
        try progress.show(.work)
        try await prepareWork(layout, commerce, research)
        let prescription = await commerce?.prescriptionToTry()
        try people.offerLogins(layout.users, prescriptionToken: prescription?.token)
        if withAbroad { try progress.show(.abroad) }
        let abroad = withAbroad ? try DemoAbroad(home: layout) : nil
        let second = try abroad.map { try DemoNetwork($0.layout) }
        defer { second?.stop() }
        try await second?.start()
        try await abroad?.setUp(prescriptionToken: prescription?.token)
        try progress.end()
        var report = DemoReport(
            layout: layout, members: network.processes, etcd: network.etcdServers,
            prescription: prescription, people: asJSON ? try await people.withLinks() : [],
            clinicLink: layout.usesEtcd && !asJSON ? try await people.link(at: .clinic) : nil)
        if let layout = abroad?.layout, let second {
            let people = asJSON ? try await DemoPeople(layout: layout).withLinks() : []
            report.abroad = (layout, second.processes, people)
        }
        if asJSON { Output.json(report.json) } else { report.lines.forEach(Output.line) }
        async let _ = research?.runWearable()
        async let _ = commerce?.setUpPrivateTrade()
        try await network.supervise()
    }

    private static func prepareWork(
        _ layout: DemoLayout, _ commerce: DemoCommerce?, _ research: DemoResearch?
    ) async throws {
        try await DemoStory(layout: layout).openCharts()
        async let isSetUp: Void? = commerce?.setUp()
        async let hasStudy: Void? = research?.setUpStudy()
        try await DemoStory(layout: layout).tell()
        _ = try await (isSetUp, hasStudy)
        try await research?.setUpWork()
    }
}
