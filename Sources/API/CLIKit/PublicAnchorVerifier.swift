package import NodeSupport

/// The feature behind `cairn verify --anchor-rpc`.
package protocol PublicAnchorVerifier: Feature {
    /// Describes the anchor that covers a proof file, which must have been verified.
    ///
    /// - Throws: `CommandFailure` if none does.
    static func check(verified file: [UInt8], rpc: String, contract: String, confirmations: UInt64?)
        async throws -> String
}
