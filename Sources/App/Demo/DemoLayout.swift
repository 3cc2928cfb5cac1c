import CairnKit
import FoundationEssentials
import LocalEtcd
import SampleData

/// An organisation in the demo network.
struct DemoMember: Hashable, Sendable {
    let kind: String
    let name: String
    /// Names the member's data folder and its part of the sample.
    let folder: String

    private init(_ kind: String, _ name: String, folder: String? = nil) {
        self.kind = kind
        self.name = name
        self.folder = folder ?? kind
    }

    init(_ member: SampleMember) { self.init(member.rawValue, member.name) }

    /// The kind that it is founded or invited as.
    var admittedAs: MemberKind { MemberKind(rawValue: kind) ?? .practice }

    static let hospital = DemoMember(SampleMember.hospital)
    static let clinic = DemoMember(SampleMember.clinic)
    /// The third member on etcd, so that any two are a majority. It starts without patients.
    static let practice = DemoMember("practice", "Hill Practice")
    static let pharmacy = DemoMember("pharmacy", "Linden Pharmacy")
    static let manufacturer = DemoMember("manufacturer", "Aldermoor Pharma")
    static let insurer = DemoMember("insurer", "Meridian Health")
    static let secondInsurer = DemoMember("insurer", "Northstar Mutual", folder: "second-insurer")
    static let institute = DemoMember("research", "Rowan Institute")
    static let hospitalAbroad = DemoMember("hospital", "Hospital Miramar")
    static let pharmacyAbroad = DemoMember("pharmacy", "Farmacia Olivo")

    /// The members that have patients in the sample.
    static let sampled = [hospital, clinic]
    /// The members that `--basic` leaves out.
    static let further = [pharmacy, manufacturer, insurer, secondInsurer, institute]
}

/// The members, paths and addresses that a demo uses.
struct DemoLayout: Sendable {
    /// An absolute path, so that printed paths work from any directory.
    let folder: String
    let usesEtcd: Bool
    let isBasic: Bool
    /// In starting order: the hospital founds the network and, without etcd, orders it.
    let members: [DemoMember]
    /// Where the hospital takes HL7 v2 messages and DICOM, unless the demo is basic.
    private(set) var connectorPorts: (mllp: Int, dicom: Int)?
    private var ports: [DemoMember: Int] = [:]
    private(set) var peerPorts: [DemoMember: Int] = [:]

    /// How many consecutive ports must be free: the basic members', then their peer listeners'.
    static func portCount(usingEtcd: Bool) -> Int { usingEtcd ? 6 : 3 }

    /// The other members take the ports that follow where these are free, and any free port
    /// otherwise.
    init(folder: String, firstPort: Int, usesEtcd: Bool, isBasic: Bool) throws {
        self.folder = folder
        self.usesEtcd = usesEtcd
        // Once members have joined, the network has no majority without them.
        let joined = "\(folder)/\(DemoMember.pharmacy.folder)/genesis.cairn"
        self.isBasic = isBasic && !FileManager.default.fileExists(atPath: joined)
        let basic = DemoMember.sampled + (usesEtcd ? [.practice] : [])
        members = basic + (self.isBasic ? [] : DemoMember.further)
        for (place, member) in basic.enumerated() {
            ports[member] = firstPort + place
            if usesEtcd || place == 0 { peerPorts[member] = firstPort + basic.count + place }
        }
        guard !self.isBasic else { return }
        let next = firstPort + Self.portCount(usingEtcd: usesEtcd)
        func anyPort() throws -> Int {
            while true {
                let port = try LoopbackPorts.reserve()
                if !(firstPort..<next + DemoMember.further.count ~= port) { return port }
            }
        }
        for (member, port) in zip(DemoMember.further, next...) {
            let isFree = UInt16(exactly: port) != nil && LoopbackPorts.isFree(port)
            ports[member] = isFree ? port : try anyPort()
        }
        for member in members where usesEtcd && peerPorts[member] == nil {
            peerPorts[member] = try anyPort()
        }
        connectorPorts = (try anyPort(), try anyPort())
    }

    /// The second network of `--abroad`, on any free ports. The first must be running.
    init(abroadOf home: DemoLayout) throws {
        folder = "\(home.folder)/abroad"
        usesEtcd = false
        isBasic = true
        members = [.hospitalAbroad, .pharmacyAbroad]
        for member in members { ports[member] = try LoopbackPorts.reserve() }
        peerPorts[.hospitalAbroad] = try LoopbackPorts.reserve()
    }

    var founder: DemoMember { members[0] }

    /// Those who log in. The patient comes first.
    var users: [DemoUser] {
        guard founder == .hospital else { return [.doctorAbroad, .pharmacistAbroad] }
        return DemoUser.clinical + (isBasic ? [] : DemoUser.commercial + DemoUser.scientific)
    }
    var etcd: String { "\(folder)/etcd" }
    var hospitalConfiguration: String { "\(data(.hospital)).json" }
    var sample: String { "\(folder)/sample" }
    var people: String { "\(folder)/people" }
    var browserWallets: String { "\(people)/browser" }
    /// In the founder's data directory, so that they are removed with the network.
    var finishedSteps: String { "\(data(founder))/demo-steps" }

    /// Where a member listens for other members' nodes; `nil` if it does not.
    func peerAddress(_ member: DemoMember) -> String? {
        peerPorts[member].map { "\(usesEtcd ? "localhost" : "127.0.0.1"):\($0)" }
    }

    func address(_ member: DemoMember) -> String { "localhost:\(ports[member] ?? 0)" }
    func url(_ member: DemoMember) -> String { "http://\(address(member))" }
    func data(_ member: DemoMember) -> String { "\(folder)/\(member.folder)" }
    func log(_ member: DemoMember) -> String { "\(data(member)).out" }
    func genesis(_ member: DemoMember) -> String { "\(data(member))/genesis.cairn" }
    func wallet(_ member: DemoMember) -> String { "\(data(member))/wallets/administrator.wallet" }
    func wallet(_ user: DemoUser) -> String { "\(people)/\(user.label).wallet" }
    func browserWallet(_ user: DemoUser) -> String { "\(browserWallets)/\(user.label).wallet" }
}
