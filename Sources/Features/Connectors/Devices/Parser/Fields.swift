import FHIR

/// The members of a JSON object, with errors that name the place.
struct Fields {
    let view: JSONView
    let place: String

    init(_ view: JSONView, _ place: String) throws(DeviceInputError) {
        guard view.kind == .object else { throw DeviceInputError("\(place) must be a JSON object") }
        self.view = view
        self.place = place
    }

    static func document(_ bytes: [UInt8], _ what: String, bytesMax: Int) throws(DeviceInputError)
        -> JSONView
    {
        guard bytes.count <= bytesMax else {
            throw DeviceInputError("\(what) is larger than \(bytesMax / 1024) KiB")
        }
        let text = ByteOrderMark.dropped(bytes)
        do {
            let limits = JSONLimits(depth: DeviceLimits.depthMax)
            return try JSONDocument(parsing: text, limits: limits).root
        } catch { throw DeviceInputError("\(what) cannot be read: \(error)") }
    }

    func error(_ problem: String) -> DeviceInputError { DeviceInputError("\(place): \(problem)") }

    func requireOnly(_ names: [String]) throws(DeviceInputError) {
        for (key, _) in view.members where !names.contains(key.string ?? "") {
            let name = (key.string ?? "").prefix(40)
            throw error("unknown field \"\(name)\"; expected \(names.joined(separator: ", "))")
        }
    }

    func number(_ name: String) throws(DeviceInputError) -> Double? {
        guard let value = view[name] else { return nil }
        guard let number = value.double, abs(number) <= DeviceLimits.magnitudeMax
        else { throw error("\(name) must be a number between -1e15 and 1e15") }
        return number
    }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(DeviceInputError) -> Int? {
        guard let value = view[name] else { return nil }
        guard let number = value.integer, range.contains(number) else {
            throw error(
                "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func text(_ name: String, bytesMax: Int = DeviceLimits.nameBytesMax) throws(DeviceInputError)
        -> String?
    {
        guard let value = view[name] else { return nil }
        guard let text = value.string, text.utf8.count <= bytesMax,
            text.utf8.allSatisfy({ $0 >= 0x20 || [9, 10, 13].contains($0) })
        else { throw error("\(name) must be text of at most \(bytesMax) bytes") }
        return text
    }
}
