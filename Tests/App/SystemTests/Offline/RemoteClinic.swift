import Foundation
import LocalEtcd

/// A hospital, and a clinic whose link and disk a test controls.
final class RemoteClinic {
    let network: EtcdNetwork
    /// Everything between the clinic and the others. The first leads to the ordering service.
    let links: [Relay]
    /// `nil` where tmpfs cannot be mounted.
    let disk: SmallDisk?

    var clinic: MemberNode { network.members[1] }

    init(onEtcd: Bool) async throws {
        let disk = SmallDisk.isPossible ? try await SmallDisk.roomy() : nil
        var links: [Relay] = []
        network = try await EtcdNetwork(members: 2, etcdCount: 1, onEtcd: onEtcd) {
            index, settings, etcd in
            links.append(try Relay(to: settings.peerPort))
            settings.arguments += ["--peer-url", "https://127.0.0.1:\(links[index].port)"]
            guard index == 1 else { return }
            if let disk { settings.data = disk.path + "/data" }
            guard onEtcd else { return }
            links.insert(try Relay(to: URL(string: etcd.endpoints[0])?.port ?? 0), at: 0)
            settings.arguments += ["--etcd", "https://127.0.0.1:\(links[0].port)"]
        }
        self.links = links
        self.disk = disk
    }

    func cut() { for link in links { link.cut() } }

    func reconnect() { for link in links { link.release() } }

    /// Waits until the clinic has sent so many more bytes to the ordering service.
    func sends(bytes: Int) async throws {
        let target = links[0].carriedBytes.up + bytes
        let end = Deadline(seconds: Workload.patienceSeconds)
        while links[0].carriedBytes.up < target {
            guard !end.isOver else {
                throw Network.Problem(description: "the clinic sends nothing\n\(network.logs)")
            }
            try await Task.sleep(for: .milliseconds(1))
        }
    }
}
