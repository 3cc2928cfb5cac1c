import CZlib
import ClientKit

/// The content of a gzip file, by zlib.
final class GzipFile: GzipReader {
    private let path: String
    private let file: gzFile

    init(_ path: String) throws(ClientError) {
        guard let file = gzopen(path, "rbe") else {
            throw .file(path: path, cause: "cannot be opened")
        }
        self.path = path
        self.file = file
    }

    deinit { gzclose(file) }

    func read(max: Int) throws(ClientError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: max)
        let count = gzread(file, &bytes, UInt32(max))
        var status = Z_OK
        gzerror(file, &status)
        guard count >= 0, status == Z_OK else {
            let fault = status == Z_BUF_ERROR ? "truncated" : "damaged"
            throw .file(path: path, cause: "is a \(fault) gzip file; copy or download it again")
        }
        bytes.removeLast(max - Int(count))
        return bytes
    }
}
