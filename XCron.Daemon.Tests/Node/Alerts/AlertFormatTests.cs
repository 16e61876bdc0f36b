using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>Each product's own form, by the examples of its documentation.</summary>
internal sealed class AlertFormatTests
{
    private const string Feishu = "feishu+https://open.feishu.cn/open-apis/bot/v2/hook/0123-4567-89ab";

    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeMilliseconds(1_577_262_236_757);

    private static readonly AlertOptions Options = new()
    {
        ConsoleUrl = "https://xcron.example.com/",
        Env = "pay",
        Zone = ZoneCatalog.FindConfigured("Asia/Shanghai")!,
    };

    private const string FailedRun = "The run of Wed 25 Dec 16:19:59 (Asia/Shanghai) has failed 5 times.";

    private static AlertMessage Message => AlertMessage.Compose(State(Failing(7, "settle")), 0, Options)!;

    [Test]
    public void A_webhook_gets_an_object_that_programs_read()
    {
        var notice = Write("https://ops.example.com/hook?team=pay", Message);
        var incident = Json(notice).GetProperty("incidents")[0];

        using (Assert.EnterMultipleScope())
        {
            Assert.That(notice.Url.AbsoluteUri, Is.EqualTo("https://ops.example.com/hook?team=pay"));
            Assert.That(notice.IsSigned, Is.True);
            Assert.That(Json(notice).GetProperty("title").GetString(), Is.EqualTo("xcron (pay): settle failed"));
            Assert.That(Json(notice).GetProperty("time").GetString(), Is.EqualTo("1577262236.757"));
            Assert.That(incident.GetRawText(), Is.EqualTo(
                """
                {"kind":"task_failing","over":false,"since":"1577262000","name":"settle","detail":"HTTP 500",
                "message":"settle failed: HTTP 500\nThe run of Wed 25 Dec 16:19:59 (Asia/Shanghai) has failed 5 times.",
                "task_id":"7","run_id":"7-3","scheduled_time":"1577261999","attempts":5,"http_status":500,
                "failed_runs":1,"url":"https://xcron.example.com/runs/7-3"}
                """.ReplaceLineEndings("")));
        }
    }

    [Test]
    public void Slack_gets_blocks_and_no_markup_of_others()
    {
        var failing = Failing(7, "settle");
        failing.Detail = "<!channel> & more";
        var message = AlertMessage.Compose(State(failing), 0, Options)!;

        var notice = Write("slack+https://hooks.slack.com/services/T0/B0/abcdefghijkl", message);
        var block = Json(notice).GetProperty("blocks")[0];

        using (Assert.EnterMultipleScope())
        {
            Assert.That(notice.IsSigned, Is.False);
            Assert.That(block.GetProperty("type").GetString(), Is.EqualTo("section"));
            Assert.That(block.GetProperty("text").GetProperty("type").GetString(), Is.EqualTo("mrkdwn"));
            Assert.That(block.GetProperty("text").GetProperty("text").GetString(), Is.EqualTo(
                "*xcron (pay): settle failed*\n• <https://xcron.example.com/runs/7-3|settle failed: "
                + $"(!channel) &amp; more.> {FailedRun}"));
        }
    }

    [Test]
    public void Mattermost_finds_the_whole_message_in_the_text_and_no_markup_of_others()
    {
        var message = AlertMessage.Compose(State(Failing(7, "settle", "@all <!here> [a](b)")), 0, Options)!;

        var notice = Write("slack+https://chat.example.com/hooks/abcdefghijkl", message);

        Assert.That(Json(notice).GetProperty("text").GetString(), Is.EqualTo(
            "xcron (pay): settle failed\n• <https://xcron.example.com/runs/7-3|settle failed: "
            + $"@\u200Ball (!here) (a)(b).> {FailedRun}"));
    }

    [Test]
    public void In_Chinese_only_names_and_errors_stay_as_they_are()
    {
        var options = new AlertOptions { Language = Language.Chinese, Env = "1" };
        var findings = new Dictionary<IncidentKind, string>
        {
            [IncidentKind.RunsLate] = """{"seconds":75}""",
            [IncidentKind.DiskNearlyFull] = """{"percent":7.5}""",
        };
        var incidents = Enum.GetValues<IncidentKind>().Where(static kind => kind is not (0 or IncidentKind.Finding))
            .Select(kind => new Incident
        {
            Kind = kind, Opened = 1, Count = 2, Name = "10.0.0.1", Finding = findings.GetValueOrDefault(kind, ""),
        }).ToArray();
        var ended = incidents.Where(static one => one.Kind != IncidentKind.MoreFailing).Select(static one =>
            new Incident(one) { Closed = 2, Detail = one.Kind == IncidentKind.MemberGone ? Findings.Removed : "" });

        AlertMessage[] messages =
        [
            AlertMessage.Compose(State(incidents), 0, options)!, AlertMessage.Compose(State([.. ended]), 0, options)!,
            AlertMessage.Compose(State([.. ended]), 1, options)!, AlertMessage.Test(options),
            AlertMessage.Compose(State([.. Enumerable.Range(1, 30).Select(id => Failing(id, "", ""))]), 0, options)!,
        ];

        var texts = messages.Select(static message => Json(Write("slack+https://a.test/", message)))
            .Select(static json => json.GetProperty("text").GetString()!.Replace("xcron", "")).ToArray();
        const string Names = @"UTC|Asia/Shanghai|node list|list --failing|max_task_memory_bytes|\(backup\) to";
        Assert.That(texts.Select(static text => Regex.Replace(text, Names, "")), Is.All.Not.Match("[A-Za-z]"));
        Assert.That(texts[0], Does.Contain("最久的已迟到 75 秒").And.Contain("剩余 7.5%"));
    }

    [Test]
    public void DingTalk_gets_markdown_and_its_signature_in_the_URL()
    {
        var notice = Write(
            "dingtalk+https://oapi.dingtalk.com/robot/send?access_token=XXXXXXXX&secret=this%20is%20secret", Message);
        var markdown = Json(notice).GetProperty("markdown");

        using (Assert.EnterMultipleScope())
        {
            // Computed with the script of DingTalk's documentation.
            Assert.That(notice.Url.AbsoluteUri, Is.EqualTo(
                "https://oapi.dingtalk.com/robot/send?access_token=XXXXXXXX&timestamp=1577262236757"
                + "&sign=hmPWwU%2B7lVdm3ZZz0r9tSfx0L4Q26jWOZr9%2BGs6EZQM%3D"));
            Assert.That(Json(notice).GetProperty("msgtype").GetString(), Is.EqualTo("markdown"));
            Assert.That(markdown.GetProperty("title").GetString(), Is.EqualTo("xcron (pay): settle failed"));
            Assert.That(markdown.GetProperty("text").GetString(), Is.EqualTo(
                "**xcron (pay): settle failed**\n\n- [settle failed: HTTP 500.]"
                + $"(https://xcron.example.com/runs/7-3) {FailedRun}"));
        }
    }

    [Test]
    public void Feishu_gets_a_post_and_its_signature_in_the_body()
    {
        var at = DateTimeOffset.FromUnixTimeSeconds(1_599_360_473);
        Assert.That(AlertAddress.TryParse($"{Feishu}?secret=demo", out var to));
        var notice = AlertFormat.Write(to!, Message, "1", at);
        var post = Json(notice).GetProperty("content").GetProperty("post").GetProperty("zh_cn");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(notice.Url.AbsoluteUri, Is.EqualTo(Feishu["feishu+".Length..]));
            Assert.That(Json(notice).GetProperty("timestamp").GetString(), Is.EqualTo("1599360473"));

            // Computed with the script of Feishu's documentation.
            Assert.That(
                Json(notice).GetProperty("sign").GetString(),
                Is.EqualTo("l1N0gAcBjdwBvGm1xMjOF0XSyaLRpR7tuO5dHfhAYc8="));
            Assert.That(Json(notice).GetProperty("msg_type").GetString(), Is.EqualTo("post"));
            Assert.That(post.GetProperty("title").GetString(), Is.EqualTo("xcron (pay): settle failed"));
            Assert.That(post.GetProperty("content")[0].GetRawText(), Is.EqualTo(
                """[{"tag":"a","text":"settle failed: HTTP 500.","href":"""
                + "\"https://xcron.example.com/runs/7-3\"},"
                + """{"tag":"text","text":"""
                + $"\" {FailedRun}\"}}]"));
            Assert.That(Json(Write(Feishu, Message)).TryGetProperty("sign", out _), Is.False, "without a secret");
        }
    }

    [Test]
    public void WeCom_gets_markdown_within_its_4096_bytes_however_much_there_is()
    {
        var many = Enumerable.Range(1, 500).Select(id => Failing(id, $"结算任务-{id}", new string('错', 250))).ToArray();
        var message = AlertMessage.Compose(State(many), 0, Options)!;

        var notice = Write("wecom+https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=693a91f6-7xxx", message);
        var content = Json(notice).GetProperty("markdown").GetProperty("content").GetString()!;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(Json(notice).GetProperty("msgtype").GetString(), Is.EqualTo("markdown"));
            Assert.That(Encoding.UTF8.GetByteCount(content), Is.InRange(2500, 4096));
            Assert.That(content, Does.StartWith("**xcron (pay): 结算任务-1, 结算任务-2 and 498 more failed**\n"));
            Assert.That(content, Does.Match("\nand 49[0-9] more$"));
        }
    }

    [TestCase("slack", 2 * 3000, Description = "a section, and the same lines as text")]
    [TestCase("dingtalk", 20_000)]
    [TestCase("feishu", 20_000)]
    public void No_message_is_larger_than_its_product_takes(string product, int mostBytes)
    {
        var many = Enumerable.Range(1, 500).Select(id => Failing(id, $"task-{id}", new string('错', 250))).ToArray();
        var notice = Write($"{product}+https://a.test/", AlertMessage.Compose(State(many), 0, Options)!);

        Assert.That(notice.Body.Length, Is.LessThan(mostBytes));
    }

    [Test]
    public void Every_limit_holds_in_bytes_and_the_first_incident_is_always_shown(
        [Values("slack", "dingtalk", "feishu", "wecom")] string product,
        [Values("错", "😀", "\e", "\"", "&", "@")] string letter)
    {
        var text = string.Concat(Enumerable.Repeat(letter, 256));
        var calendars = Enumerable.Range(100, 300).Select(id => new Incident
        {
            Opened = id, Kind = IncidentKind.CalendarEnding, Name = text, Detail = text,
        });
        Incident[] incidents = [.. Enumerable.Range(1, 30).Select(id => Failing(id, text, text)), .. calendars];
        var notice = Write($"{product}+https://a.test/", AlertMessage.Compose(State(incidents), 0, Options)!);

        var texts = TextsOf(Json(notice)).ToArray();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(notice.Body.Length, Is.LessThan(20_000));
            Assert.That(
                texts.Max(Encoding.UTF8.GetByteCount),
                Is.LessThanOrEqualTo(product switch { "slack" => 3000, "wecom" => 4096, _ => 20_000 }));
            Assert.That(texts, Has.Some.Match("and 3[0-9]{2} more$").And.Some.Contain("example.com/calendars"));
            Assert.That(string.Concat(texts), Does.Not.Match("\uFFFD"));
        }
    }

    [Test]
    public void What_others_wrote_is_no_mention_link_or_markup_in_any_chat(
        [Values("slack", "dingtalk", "feishu", "wecom")] string product)
    {
        const string Text = "@channel <!here> <@U1> <at user_id=\"all\"></at> ![a](b) <font>c</font> *d* _e_ ~f~ `g` "
            + "https://a.test www.a.test &#64;all \e[2J \u009B \u202E \u2066 \r\n# h pay_day";
        var message = AlertMessage.Compose(State(Failing(7, Text, Text)), 0, new AlertOptions { Env = Text })!;

        var texts = string.Join(' ', TextsOf(Json(Write($"{product}+https://a.test/", message))));

        Assert.That(texts, Does.Not.Match(@"@\w|[<>\[\]~`]|\*d|_e|://|www\.|&#|\n#|[\e\r\u009B\u202E\u2066]"));
        Assert.That(texts, Does.Contain("channel").And.Contain(@"\u202E").And.Contain("pay_day"));
    }

    [Test]
    public void Shorter_forms_count_what_they_leave_out()
    {
        var state = State([.. Enumerable.Range(1, 30).Select(static id => Failing(id, $"p{id}", "secret"))]);
        var forms = AlertMessage.Compose(state, 0, Options)!.ShorterForms();

        var hooks = Array.ConvertAll(forms, static form => Json(Write("https://a.test/", form)));
        var chats = Array.ConvertAll(forms, static form => TextsOf(Json(Write("wecom+https://a.test/", form))).Last());

        using (Assert.EnterMultipleScope())
        {
            Assert.That(hooks.Select(static hook => hook.GetProperty("more").GetInt32()), Is.EqualTo([25, 30]));
            Assert.That(chats[0], Does.Contain("p1, p2 and 28 more failed").And.EndWith("\nand 25 more"));
            Assert.That(chats[1], Does.Not.Contain("p1").And.EndWith("not shown: 30"));
            Assert.That($"{hooks[0]} {chats[0]}", Does.Not.Contain("secret"));
        }
    }

    [TestCase("dingtalk", """{"errcode":0,"errmsg":"ok"}""", "")]
    [TestCase("dingtalk", """{"errcode":310000,"errmsg":"keywords not in content"}""",
        "refused with errcode 310000: keywords not in content")]
    [TestCase("wecom", """{"errcode":93000,"errmsg":"invalid webhook url"}""",
        "refused with errcode 93000: invalid webhook url")]
    [TestCase("wecom", "<html>Login</html>", "the answer has no errcode: <html>Login</html>")]
    [TestCase("feishu", """{"code":0,"msg":"success","data":{}}""", "")]
    [TestCase("feishu", """{"Extra":null,"StatusCode":0,"StatusMessage":"success"}""", "")]
    [TestCase("feishu", """{"code":19021,"msg":"sign match fail or timestamp is not within one hour"}""",
        "refused with code 19021: sign match fail or timestamp is not within one hour")]
    [TestCase("slack", "ok", "")]
    public void What_HTTP_200_means_is_the_product_s_to_say(string product, string text, string error)
    {
        Assert.That(AlertAddress.TryParse($"{product}+https://a.test/", out var to));

        var answer = AlertFormat.Judge(to!, new CallbackAnswer { IsOk = true, HttpStatus = 200, Text = text });

        Assert.That((answer.IsOk, answer.Error), Is.EqualTo((error.Length == 0, error)));
    }

    [Test]
    public void A_refusal_is_told_in_the_words_of_the_product_and_without_the_address_s_secrets()
    {
        var isAddress = AlertAddress.TryParse(
            "slack+https://hooks.slack.com/services/T0123/B0123/abcdefghijkl", out var to);

        var answer = AlertFormat.Judge(to!, new CallbackAnswer
        {
            IsOk = false, HttpStatus = 404, Error = "HTTP 404", Text = "no_service for abcdefghijkl",
        });

        Assert.That(isAddress);
        Assert.That((answer.IsOk, answer.Error), Is.EqualTo((false, "HTTP 404: no_service for ***")));
        Assert.That(answer.Text, Is.EqualTo("no_service for ***"));
    }

    [TestCase("bad token abc/def+ghi=", "bad token ***")]
    [TestCase("bad token abc%2fdef%2bghi%3d", "bad token ***")]
    [TestCase("""{"token":"abc\/def+ghi="}""", """{"token":"***"}""")]
    [TestCase("cut after abc/def+g", "cut after ***")]
    public void A_secret_is_hidden_however_the_response_writes_it(string response, string shown)
    {
        Assert.That(AlertAddress.TryParse("https://a.test/hook?token=abc%2Fdef%2Bghi%3D", out var to));

        Assert.That(to!.Redact(response), Is.EqualTo(shown));
    }

    [Test]
    public void A_flood_of_failures_does_not_push_its_own_size_out_of_the_message()
    {
        var more = new Incident { Opened = 201, Kind = IncidentKind.MoreFailing, Count = 500 };
        Incident[] flood = [.. Enumerable.Range(1, 200).Select(static id => Failing(id, $"p{id}")), more];

        var body = Json(Write("https://a.test/", AlertMessage.Compose(State(flood), 0, Options)!));

        Assert.That(body.GetProperty("title").GetString(), Does.EndWith("further tasks failed (500 runs)"));
        Assert.That(body.GetProperty("incidents")[0].GetProperty("kind").GetString(), Is.EqualTo("more_failing"));
    }

    [Test]
    public void Beginnings_and_ends_are_told_in_one_message_with_what_is_worst_first()
    {
        var recovered = Failing(1, "report");
        (recovered.Closed, recovered.Count) = (4, 12);
        var gone = new Incident
        {
            Opened = 2,
            Kind = IncidentKind.MemberGone,
            Subject = 3,
            Name = "10.0.0.3:8899",
            BeganMs = 1_577_262_000_000,
        };
        var message = AlertMessage.Compose(State(recovered, gone, Failing(3, "")), 1, Options)!;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(message.Title, Is.EqualTo(
                "xcron (pay): task 3 failed, report succeeds again, node 10.0.0.3:8899 is down"));
            Assert.That(message.Lines.Select(static line => $"{line.Subject} {line.Text}"), Is.EqualTo(new[]
            {
                "Node 10.0.0.3:8899 is down. Start it, or remove it if its machine is lost.",
                $"task 3 failed: HTTP 500. {FailedRun}",
                "report succeeds again. 12 runs have failed since Wed 25 Dec 16:20 (Asia/Shanghai).",
            }));
            Assert.That(message.Pending.UpTo, Is.EqualTo(4));
        }
    }

    [TestCase("""{"errcode":1,"errmsg":"\u001b[2J\u009b\nno"}""", @"refused with errcode 1: \u001B[2J\u009B no")]
    [TestCase("""{"errcode":1,"errmsg":"\ud800"}""", """the answer has no errcode: {"errcode":1,"errmsg":"\ud800"}""")]
    public void What_a_product_answers_stays_plain_text(string response, string error)
    {
        Assert.That(AlertAddress.TryParse("wecom+https://a.test/", out var to));

        var answer = AlertFormat.Judge(to!, new CallbackAnswer { IsOk = true, HttpStatus = 200, Text = response });

        Assert.That(answer.Error, Is.EqualTo(error));
    }

    private static Notice Write(string address, AlertMessage message)
    {
        Assert.That(AlertAddress.TryParse(address, out var to), address);
        return AlertFormat.Write(to!, message, "alert-1", Now);
    }

    private static JsonElement Json(Notice notice) => JsonDocument.Parse(notice.Body).RootElement;

    private static IEnumerable<string> TextsOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject().SelectMany(static field => TextsOf(field.Value)),
        JsonValueKind.Array => json.EnumerateArray().SelectMany(TextsOf),
        _ => [$"{json}"],
    };

    private static AlertState State(params Incident[] incidents)
    {
        var state = new AlertState { News = incidents.Max(static one => Math.Max(one.Opened, one.Closed)) };
        state.Incidents.AddRange(incidents);
        return state;
    }

    private static Incident Failing(int id, string name, string error = "HTTP 500") => new()
    {
        Opened = id,
        Kind = IncidentKind.TaskFailing,
        Subject = (ulong)id,
        Name = name,
        BeganMs = 1_577_262_000_000,
        Count = 1,
        Detail = error,
        ScheduledMs = 1_577_261_999_000,
        RunSequence = 3,
        Attempts = 5,
        HttpStatus = 500,
    };
}
