using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Definitions.Holidays;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// POST /xcron/readHolidays: reads files as "xcron calendar load" does, and stores nothing. A caller sends the files
/// again with a person's choices, until no group is undecided.
/// </summary>
internal sealed class ReadHolidaysOperation(LongCalls calls) : IBodyOperation<HolidayRequest, HolidaysResponse>
{
    /// <summary>Enough for 4 MiB of files in Base64.</summary>
    private const int MaxBodyBytes = 6 << 20;

    private const int MaxGroups = 2000;
    private const int DatesShown = 3;
    private const int MaxShownChars = 200;

    public BodyRules Rules => new()
    {
        MaxBytes = MaxBodyBytes,
        TooLarge = new(ApiCode.TooLarge, ActionRefusals.TooManyHolidayBytes),
    };

    public ApiError? Read(ReadOnlyMemory<byte> body, out HolidayRequest request)
    {
        request = new HolidayRequest();
        return request.Read(body);
    }

    /// <summary>A large file takes much memory, so these calls take turns as dry runs do.</summary>
    public async ValueTask<ApiResult<HolidaysResponse>> RunAsync(HolidayRequest request, ICaller caller) =>
        await calls.RunAsync(isDryRun: true, () => Task.FromResult(Answer(request)), caller.Aborted);

    private static HolidaysResponse Answer(HolidayRequest request)
    {
        List<HolidayFileResponse> shown = [];
        List<string> errors = [];
        List<string> warnings = [];
        LoadedDays? days = null;
        try
        {
            var files = ReadFiles(request);
            shown.AddRange(files.Select(ResponseOf));
            foreach (var (file, upload) in files.Zip(request.Files))
            {
                file.Settle();
                errors.AddRange(file.ErrorsIn(Shown.Cut(upload.Name, MaxShownChars)));
                warnings.AddRange(file.WarningsIn(Shown.Cut(upload.Name, MaxShownChars)));
            }

            var groups = files.SelectMany(static file => file.WantedGroups);
            if (errors.Count == 0 && groups.All(static group => group.Meaning != DayMeaning.Undecided))
                days = Merge(request, files, warnings.Add);
        }
        catch (BadFileException bad)
        {
            errors.Add(bad.Message);
        }

        return new HolidaysResponse
        {
            Files = shown,
            Errors = [.. errors.Take(FileProblem.MaxShown)],
            Calendar = days is null ? null : new()
            {
                Off = days.Off, On = days.On, Through = days.Through is { } end ? CalendarJson.TextOf(end) : null,
            },
            Warnings = [.. warnings.Take(FileProblem.MaxShown).Select(Wording.Same)],
        };
    }

    private static DaysFile[] ReadFiles(HolidayRequest request)
    {
        if (request.Files.Count == 0)
            throw new BadFileException("there are no files");

        var legacy = new LegacyEncoding(request.Encoding);
        List<DaysFile> files = [];
        foreach (var upload in request.Files)
        {
            var name = Shown.Cut(upload.Name, MaxShownChars);
            files.Add(DaysFile.Of(name, upload.Content, legacy, request.From, request.Through));
            if (files.Sum(static file => file.WantedGroups.Length) > MaxGroups)
            {
                throw new BadFileException(
                    $"{name}: the files have over {MaxGroups} groups of days; cut them with --from and --through");
            }

            foreach (var (group, choice) in files[^1].WantedGroups.Zip(upload.Choices))
                group.Choice = choice;
        }

        return [.. files];
    }

    private static LoadedDays Merge(HolidayRequest request, DaysFile[] files, Action<string> warn)
    {
        var calendar = request.Calendar;
        return new LoadedDays(calendar.ListedDays.ToDictionary(), calendar.Through)
            .With(files, CalendarJson.WeekdaysOf(calendar.Calendar), request.Through, warn);
    }

    private static HolidayFileResponse ResponseOf(DaysFile file) => new()
    {
        NeedsReview = file.NeedsReview,
        Groups =
        [
            .. from one in file.WantedGroups
            let dates = file.DatesOf([one])
            select new HolidayGroup
            {
                Kinds = Shown.Cut(string.Join(", ", one.Kinds), MaxShownChars),
                Text = Shown.Cut(one.Text, MaxShownChars),
                Meaning = one.Meaning.ToString().ToLowerInvariant(),
                Days = dates.Length,
                Dates = [.. dates.Take(DatesShown).Select(CalendarJson.TextOf)],
            },
        ],
    };
}
