import LocalEtcd
import SampleLogin

/// Carries all traffic between the clinic and the other members, so that a visitor can cut it.
struct DemoLink {
    private let layout: DemoLayout
    /// In front of the hospital, which alone listens for peers and so relays the others' calls.
    private let relay: Relay

    /// `nil` on etcd, where every node has an address.
    init?(_ layout: DemoLayout) throws {
        guard !layout.usesEtcd, let port = layout.peerPorts[.hospital] else { return nil }
        self.layout = layout
        relay = try Relay(to: port)
    }

    /// Where a member reaches the hospital; `nil` if not over this link.
    func address(for caller: DemoMember) -> String? {
        caller == .clinic ? "127.0.0.1:\(relay.port)" : nil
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
        guard relay.isCut != isCut else { return }
        if isCut { relay.cut() } else { relay.release() }
    }
}
