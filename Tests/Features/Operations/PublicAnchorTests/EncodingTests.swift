import CLIKit
import Foundation
import LedgerCore
import NodeSupport
import Testing

@testable import PublicAnchor

struct EncodingTests {
    @Test func theExampleOfEIP155IsReproduced() throws {
        let key = EVMKey(secret: Array(repeating: 0x46, count: 32))
        let call = EVMCall(
            to: EVMAddress(word: Array(repeating: 0x35, count: 20)), wei: try Ether.wei("1"),
            data: [])
        let signed = try key.sign(call, chain: 1, nonce: 9, gas: 21_000, price: 20_000_000_000)
        let expected = """
            f86c098504a817c800825208943535353535353535353535353535353535353535880de0b6b3a7640000\
            8025a028ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276a067cbe9d8997f\
            761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d83
            """
        #expect(Hex.encode(signed) == expected)
        #expect(try key.address() == EVMAddress("0x9d8A62f656a8d1615C1294fd71e9CFb3E4855A4F"))
        #expect(throws: NodeError.self) {
            try EVMAddress("0x9d8A62f656a8d1615C1294fd71e9CFb3E4855A5F")
        }
    }

    /// The expected value is PyCryptodome's.
    @Test func keccakPadsEveryLength() {
        let hashes = (0...272).flatMap { keccak256(repeatElement(7, count: $0)) }
        #expect(Hex.encode(keccak256(hashes).prefix(16)) == "0cddad93d99fdccbd32a8d1b802732eb")
    }

    @Test func amountsAreExact() throws {
        for text in ["0.000000000000000001", "10", "999999999999.5"] {
            #expect(Ether.text(try Ether.wei(text)) == text)
        }
        for text in ["", "0.0", "-1", "1e3", "1,5", "0.0000000000000000011"] {
            #expect(throws: NodeError.self) { try Ether.wei(text) }
        }
    }

    @Test func aURLMayHoldCredentialsThatNoErrorRepeats() throws {
        let endpoint = try EVMEndpoint(
            "https://a:b%40@rpc.example/v3?key=1\r\n", confirmations: nil)
        #expect(endpoint.url == "https://rpc.example/v3?key=1")
        #expect(endpoint.authorization == "Basic YTpiQA==")
        for text in ["wss://rpc.example/s3cr3t", "@https://s3cr3t", "http://a:99999/s3cr3t"] {
            let error = #expect(throws: CommandFailure.self) {
                try EVMEndpoint(text, confirmations: nil)
            }
            #expect(error?.text(asJSON: false).contains("s3cr3t") == false)
        }
    }

    @Test func theBytecodeIsOfThePresentSource() throws {
        let source = try Data(contentsOf: URL(filePath: TestChain.root + "/Deploy/evm/anchor.vy"))
        let generated = "/Sources/Features/Operations/PublicAnchor/Embedded/Generated/"
        let recorded = try String(
            contentsOfFile: TestChain.root + generated + "source.sha256", encoding: .utf8)
        #expect(
            recorded.hasPrefix("\(Digest.sha256(Array(source)))"), "run Scripts/generate-anchor.sh")
    }
}
