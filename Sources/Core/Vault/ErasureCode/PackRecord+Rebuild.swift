extension PackRecord {
    /// Rebuilds fragments from any k others, by index; `nil` if fewer were given or a result does
    /// not match its digest.
    func rebuild(
        _ lost: [Int], from good: [Int: ArraySlice<UInt8>]
    ) -> [Int: ArraySlice<UInt8>]? {
        guard var bytes = code.rebuild(lost, from: good, header: Fragment.headerBytes) else {
            return nil
        }
        let stride = bytes.count / max(1, lost.count)
        for (position, index) in lost.enumerated() {
            let start = position * stride
            bytes.replaceSubrange(start..<start + Fragment.headerBytes, with: header(index).encoded)
        }
        var made: [Int: ArraySlice<UInt8>] = [:]
        for (position, index) in lost.enumerated() {
            let fragment = bytes[position * stride..<(position + 1) * stride]
            guard Fragment.digest(of: fragment) == fragments[index].digest else { return nil }
            made[index] = fragment
        }
        return made
    }
}
