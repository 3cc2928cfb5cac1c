import Identity
import NodeSupport
import Testing

@testable import Vault

@Suite struct CatalogueSigningTests {
    @Test func aRememberedSignatureCoversOnlyItsOwnBytes() throws {
        let keys = try NodeKeys.generate()
        let signer = CatalogueSigning.signer(keys)
        let first = try signer.sign([1])
        let second = try signer.sign([2])
        // The second signer is that of a restarted node, which remembers nothing.
        for verify in [signer.verify, CatalogueSigning.signer(keys).verify] {
            let verdicts = [
                verify([1], first), verify([2], second), verify([2], first),
                verify([1], first.reversed()),
            ]
            #expect(verdicts == [true, true, false, false])
        }
        let isValidElsewhere = CatalogueSigning.signer(try NodeKeys.generate()).verify([1], first)
        #expect(!isValidElsewhere)
    }
}
