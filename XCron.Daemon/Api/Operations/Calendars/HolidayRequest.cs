using System.Buffers.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Definitions.Holidays;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>The body of readHolidays.</summary>
internal sealed class HolidayRequest
{
    private const int MaxFiles = 20;

    private static readonly ObjectReader<Upload> FileReader = new ObjectReader<Upload>("files.")
        .Text(
            new("name", FieldType.Text, FieldRefusals.FileName) { IsRequired = true, Doc = "Only for messages." },
            static (file, name) => file.Name = name)
        .CheckedText(
            new("content", FieldType.Text, FieldRefusals.FileContent)
            {
                IsRequired = true,
                Doc = "A list of dates, CSV, ICS, or a yearly file of holiday-cn.",
            },
            static (file, text) => file.TrySetContent(text))
        .Add(
            new("choices", FieldType.Array, FieldRefusals.DayChoices)
            {
                Doc = "What its groups become, in the order of an earlier response. An empty text decides nothing.",
                ValueType = FieldType.Text,
            },
            ReadChoices);

    private static readonly ObjectReader<HolidayRequest> Reader = new ObjectReader<HolidayRequest>()
        .Add(
            new("files", FieldType.Array, FieldRefusals.Objects(MaxFiles))
            {
                IsRequired = true,
                Fields = static () => FileReader.Fields,
            },
            ReadFiles)
        .Add(
            new("calendar", FieldType.Object, FieldRefusals.CalendarObject)
            {
                Doc = "The calendar to which the days are added. By default an empty one.",
                Fields = static () => CalendarJson.Stored,
            },
            static (ref json, table, field, read) => json.Object(table, field) && read.Calendar.ReadStored(ref json))
        .Add(
            new("from", FieldType.Text, FieldRefusals.Date) { Doc = "Leaves out the earlier dates of the files." },
            static (ref json, table, field, read) => ReadDate(ref json, table, field, out read._from))
        .Add(
            new("through", FieldType.Text, FieldRefusals.Date)
            {
                Doc = "Ends the calendar here, and leaves out the later dates of the files.",
            },
            static (ref json, table, field, read) => ReadDate(ref json, table, field, out read._through))
        .Text(
            new("encoding", FieldType.Text, FieldRefusals.EncodingName)
            {
                Doc = "For files that are not in UTF-8 or UTF-16.",
            },
            static (read, name) => read.Encoding = name);

    private DateOnly? _from;
    private DateOnly? _through;

    public static FieldTable Fields => Reader.Fields;

    public List<Upload> Files { get; } = [];

    public CalendarJson Calendar { get; } = new();

    public DateOnly? From => _from;

    public DateOnly? Through => _through;

    public string? Encoding { get; private set; }

    public ApiError? Read(ReadOnlyMemory<byte> body) => Reader.ReadDocument(body, this);

    private static bool ReadFiles(ref StrictJson json, FieldTable table, int field, HolidayRequest request)
    {
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.Object(table, field))
        {
            if (request.Files.Count == MaxFiles)
                return json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements("files", table.Expected(field))));
            request.Files.Add(new());
            FileReader.ReadObject(ref json, request.Files[^1]);
        }

        return json.Error is null;
    }

    private static bool ReadChoices(ref StrictJson json, FieldTable table, int field, Upload file)
    {
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.String(table, field, out var word))
        {
            if (word is not ("" or "off" or "on" or "skip"))
                return json.Refuse(table, field);
            file.Choices.Add(word == "" ? null : Enum.Parse<DayMeaning>(word, ignoreCase: true));
        }

        return json.Error is null;
    }

    private static bool ReadDate(ref StrictJson json, FieldTable table, int field, out DateOnly? date)
    {
        var isDate = CalendarJson.ReadDate(ref json, table, field, WorkCalendar.LastYear, out var read);
        date = read;
        return isDate;
    }

    internal sealed class Upload
    {
        public string Name { get; set; } = "";

        public byte[] Content { get; private set; } = [];

        public List<DayMeaning?> Choices { get; } = [];

        public bool TrySetContent(string base64)
        {
            if (!Base64.IsValid(base64))
                return false;
            Content = Convert.FromBase64String(base64);
            return true;
        }
    }
}
