import LocalEtcd
import SampleLogin

/// Carries all traffic between the clinic and the other members, so that a visitor can cut it.
struct DemoLink {
    private let layout: DemoLayout
    /// By the member that listens: the hospital for the clinic, and the clinic for the others.
    private var relays: [DemoMember: Relay] = [:]

    /// `nil` on etcd, where every node finds the others' addresses by itself.
    init?(_ layout: DemoLayout) throws {
        guard !layout.usesEtcd else { return nil }
        self.layout = layout
        for member in [DemoMember.hospital, .clinic] {
            relays[member] = try layout.peerPorts[member].map { try Relay(to: $0) }
        }
    }

    /// Where one member reaches another; `nil` if not over this link.
    func address(of target: DemoMember, from caller: DemoMember) -> String? {
        guard target == .clinic || caller == .clinic else { return nil }
        return relays[target].map { "127.0.0.1:\($0.port)" }
    }

    /// Puts the switch on each member's start page.
    func offer() throws {
        for member in layout.members {
            let link: SampleLink =
                member == .clinic ? .connected : .remote(url: layout.url(.clinic))
            try link.write(toDirectory: layout.data(member))
        }
    }

    /// Follows the switch. Without a readable one, the link is connected.
    func follow() {
        let isCut = (try? SampleLink.read(fromDirectory: layout.data(.clinic))) == .cut
        for relay in relays.values where relay.isCut != isCut {
            if isCut { relay.cut() } else { relay.release() }
        }
    }
}
