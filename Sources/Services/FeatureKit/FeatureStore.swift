import FoundationEssentials
package import LedgerCore
import NodeSupport

/// A durable key-value store for a feature's state that is neither patient data nor on the ledger,
/// such as settings and cursors.
///
/// Each value is a file, named by an `Identifier` and encrypted under the member's storage root
/// key. Declare the store in a `StoreOwner` feature, and open it in `NodeFeature.open`:
///
/// ```swift
/// extension WardFeature: StoreOwner {  // Also listed in its `extensionPoints`.
///     static let counters = StoreDeclaration("ward-counters")
///     package static let stores = [counters]
/// }
///
/// let store = try FeatureStore<Int>(WardFeature.counters, context)
/// try store.update(id) { count in count = (count ?? 0) + 1 }
/// ```
///
/// The declaration is all that `cairn verify`, backups and replicas need. A file that is lost, or
/// does not decrypt or decode, throws `NodeError.damaged` and is never taken for an absent value.
/// All calls block, and changes are durable when they return.
///
/// Erasing a patient does not reach these files, so keep patient data in a ``PatientRecordStore``.
package struct FeatureStore<Value>: Sendable {
    private let folder: StoreFolder
    private let encode: @Sendable (Value) throws -> [UInt8]
    private let decode: @Sendable ([UInt8]) throws -> Value

    /// Opens a store whose values have an encoding of their own.
    ///
    /// - Throws: `NodeError` if no feature of the node declares it.
    package init(
        _ declaration: StoreDeclaration, _ context: NodeContext,
        encode: @escaping @Sendable (Value) throws -> [UInt8],
        decode: @escaping @Sendable ([UInt8]) throws -> Value
    ) throws {
        let folder = try context.services[FeatureStores.self].folder(declaration)
        self.init(folder, encode: encode, decode: decode)
    }

    init(
        _ folder: StoreFolder, encode: @escaping @Sendable (Value) throws -> [UInt8],
        decode: @escaping @Sendable ([UInt8]) throws -> Value
    ) {
        self.folder = folder
        self.encode = encode
        self.decode = decode
    }

    /// Changes with every write, including one replicated from the primary. To cache something
    /// computed from the values, read the revision first and use it as the cache key.
    package var revision: UInt64 { folder.revision }

    /// The names of all values, sorted.
    package func names() throws -> [Identifier] { try folder.names() }

    /// A value; `nil` if there is none of that name.
    package func read(_ name: Identifier) throws -> Value? {
        guard let bytes = try folder.read(name) else { return nil }
        do { return try decode(bytes) } catch { throw folder.damage(name) }
    }

    /// All values.
    package func all() throws -> [Identifier: Value] {
        try names().reduce(into: [:]) { $0[$1] = try read($1) }
    }

    /// Adds or replaces a value.
    ///
    /// - Throws: `NodeError.tooLarge` beyond ``StoreFolder/valueBytesMax``, and
    ///   `NodeError.unavailable` at a replica, if the store is `shared`.
    package func write(_ value: Value, as name: Identifier) throws {
        try folder.change(name) { try encode(value) }
    }

    /// Removes a value, if there is one.
    package func remove(_ name: Identifier) throws { try folder.change(name) { nil } }

    /// Reads and replaces a value with no other change in between; `nil` is an absent one.
    ///
    /// - Parameter body: must not change this store itself.
    package func update(_ name: Identifier, _ body: (inout Value?) throws -> Void) throws {
        try folder.change(name) {
            var value = try read(name)
            try body(&value)
            return try value.map(encode)
        }
    }

    /// Ends a migration: deletes the folder of a `legacy` store, with whatever is left in it.
    package func removeLegacyFolder() throws { try folder.removeLegacy() }
}

extension FeatureStore where Value: Codable & Sendable {
    /// Opens a store whose values are kept as JSON.
    package init(_ declaration: StoreDeclaration, _ context: NodeContext) throws {
        try self.init(declaration, in: context.services[FeatureStores.self])
    }

    /// Opens a store of JSON values without a node.
    package init(_ declaration: StoreDeclaration, in stores: FeatureStores) throws {
        self.init(try stores.folder(declaration)) {
            try canonicalJSON($0)
        } decode: {
            try JSONDecoder().decode(Value.self, from: Data($0))
        }
    }
}

extension FeatureStore where Value == [UInt8] {
    /// Opens a store of raw bytes.
    package init(bytes declaration: StoreDeclaration, _ context: NodeContext) throws {
        try self.init(declaration, context, encode: { $0 }, decode: { $0 })
    }
}
