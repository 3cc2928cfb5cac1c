import CairnKit

/// Handles one page of this feature, or one part that several pages share. A handler is created for
/// each request.
protocol CareHandler: RouteHandler {
    var care: CareReader { get }
    init(care: CareReader)
}

extension CareHandler {
    init(context: RouteContext) throws { self.init(care: try CareReader(context: context)) }

    var context: RouteContext { care.context }
    var caller: Caller { care.caller }
    var reader: RecordReader { care.reader }
    var nowMs: Int64 { care.nowMs }
    var zone: ReaderZone { care.zone }
}
