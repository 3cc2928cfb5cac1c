import Vault

/// The commands that store, pin and remove content.
extension KuboClient {
    enum PinType { case direct, recursive }

    private struct Added: Decodable {
        let cid: String
        enum CodingKeys: String, CodingKey { case cid = "Hash" }
    }

    private struct Changed: Decodable {
        let pins: [String]
        enum CodingKeys: String, CodingKey { case pins = "Pins" }
    }

    private struct Pin: Decodable {
        let name: String?
        enum CodingKeys: String, CodingKey { case name = "Name" }
    }

    private struct Listing: Decodable {
        let pins: [String: Pin]?
        enum CodingKeys: String, CodingKey { case pins = "Keys" }
    }

    private struct Link: Decodable {
        let cid: String
        enum CodingKeys: String, CodingKey { case cid = "Ref" }
    }

    /// Stores a file and returns its CID. The layout is fixed, whatever kubo's defaults: at most a
    /// root and its leaves.
    func add(_ file: [UInt8], pinnedAs name: String? = nil) async throws -> String {
        let layout = "cid-version=1&hash=sha2-256&raw-leaves=true&chunker=size-1048576"
        let pin = name.map { "pin=true&pin-name=\($0)" } ?? "pin=false"
        let cid = try decode(Added.self, await call("add?\(layout)&\(pin)", file: file)).cid
        guard cid.isPlain() else { throw invalid }
        // The CID is sent before the pin is made, and a later failure only in a trailer.
        if name != nil, try await pinName(cid, .recursive) == nil {
            throw away("kubo did not pin the fragment")
        }
        return cid
    }

    /// Returns once the pin and its blocks are on kubo's disk. Fails if a block is missing.
    func pin(_ cid: String, _ type: PinType, as name: String) async throws {
        let answer = try await call("pin/add?arg=\(cid)&recursive=\(type != .direct)&name=\(name)")
        guard try decode(Changed.self, answer).pins.count == 1 else { throw invalid }
    }

    func unpin(_ cid: String) async throws {
        do {
            _ = try decode(Changed.self, await call("pin/rm?arg=\(cid)"))
        } catch let failure as Failure where failure.isNotPinned {}
    }

    /// An indexed lookup; `nil` if there is no such pin.
    func pinName(_ cid: String, _ type: PinType) async throws -> String? {
        do {
            guard let name = try await pinNames("arg=\(cid)", type).first else { throw invalid }
            return name
        } catch let failure as Failure where failure.isNotPinned { return nil }
    }

    /// The names of the pins that a query selects. For `name=`, kubo scans all pins of the type.
    func pinNames(_ query: String, _ type: PinType) async throws -> [String] {
        let listing = try decode(
            Listing.self, await call("pin/ls?\(query)&type=\(type)&names=true"))
        return listing.pins?.values.map { $0.name ?? "" } ?? []
    }

    /// Unpins a file and removes its root, and its leaves if the root still names them.
    func discard(_ cid: String) async throws {
        try await unpin(cid)
        var blocks = [cid]
        do {
            let lines = try await call("refs?arg=\(cid)").split(separator: UInt8(ascii: "\n"))
            blocks += try lines.map { try decode(Link.self, $0).cid }.filter { $0.isPlain() }
        } catch is Failure {}
        try await call("block/rm?force=true" + blocks.map { "&arg=\($0)" }.joined())
    }
}
