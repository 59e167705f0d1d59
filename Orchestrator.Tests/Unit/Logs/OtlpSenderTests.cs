using System.Net;
using System.Text;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.Metrics;
using Orchestrator.NodeAgent.Logs.Otlp;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Logs;

internal sealed class OtlpSenderTests
{
    private static readonly DaemonOptions Exporting = new() { TaskLogExport = TaskLogProtocol.Otlp };

    [TestCase(200, true, "")]
    [TestCase(400, true, "has rejected 4 lines")]
    [TestCase(413, true, "has rejected 1 lines")]
    [TestCase(302, false, "HTTP status 302")]
    [TestCase(401, false, "HTTP status 401")]
    [TestCase(404, false, "HTTP status 404")]
    [TestCase(429, false, "HTTP status 429")]
    public async Task Only_invalid_lines_are_given_up(int status, bool isDone, string warning)
    {
        var (isSent, logged) = await SendAsync(_ => status);
        Assert.That(isSent, Is.EqualTo(isDone));
        Assert.That(logged, warning.Length == 0 ? Is.Empty : Does.Contain(warning));
    }

    [Test]
    public async Task A_request_that_is_too_large_is_split()
    {
        List<string> received = [];
        var result = await SendAsync(body =>
        {
            string[] lines = [.. Enumerable.Range(1, 4).Select(number => $"line {number}").Where(body.Contains)];
            if (lines.Length > 1)
                return 413;
            received.AddRange(lines);
            return 200;
        });
        Assert.That(result, Is.EqualTo((true, "")));
        Assert.That(received, Is.EqualTo(["line 1", "line 2", "line 3", "line 4"]));
    }

    [Test]
    public void A_gap_is_a_marked_record() => Assert.That(
        Encoding.Latin1.GetString(OtlpMessages.Request([Entry("lines may be missing", LogStream.System)], StringMap.Empty, default)),
        Does.Contain("lines may be missing").And.Contain("swarmnet.gap").And.Not.Contain("log.iostream"));

    [TestCase("ENDPOINT=http://c.test:4317", "http://c.test:4317/opentelemetry.proto.collector.logs.v1.LogsService/Export")]
    [TestCase("ENDPOINT=https://c.test/otlp/ PROTOCOL=http/protobuf", "https://c.test/otlp/v1/logs")]
    [TestCase("ENDPOINT=http://c.test LOGS_ENDPOINT=http://d.test/in PROTOCOL=grpc LOGS_PROTOCOL=http/protobuf", "http://d.test/in")]
    public void The_standard_variables_name_the_collector(string variables, string url)
    {
        Assert.That(TelemetryExport.CollectorOfTaskLogs(Exporting, Variables(variables))!.Url.ToString(), Is.EqualTo(url));
        Assert.That(TelemetryExport.CollectorOfTaskLogs(new DaemonOptions(), Variables(variables)), Is.Null, "the export is opt-in");
    }

    [TestCase("PROTOCOL=grpc", "task-log-export needs a collector")]
    [TestCase("ENDPOINT=http://c.test HEADERS=hunter2", "OTEL_EXPORTER_OTLP_HEADERS: expected KEY=VALUE")]
    public void An_incomplete_setting_is_refused(string variables, string error) => Assert.That(
        () => TelemetryExport.CollectorOfTaskLogs(Exporting, Variables(variables)),
        Throws.InstanceOf<OptionException>().With.Message.Contains(error).And.Message.Not.Contains("hunter2"));

    private static Func<string, string?> Variables(string pairs) => name => pairs.Split(' ').Select(pair => pair.Split('=', 2))
        .FirstOrDefault(pair => $"OTEL_EXPORTER_OTLP_{pair[0]}" == name)?[1];

    private static SinkEntry Entry(string text, LogStream stream = LogStream.Stdout) => new(
        new SinkCursor { Id = "c", Position = new() { Number = 1 } },
        new LogLine { TaskId = new("t"), Stream = stream, Timestamp = DateTimeOffset.UnixEpoch, Text = Encoding.UTF8.GetBytes(text) });

    private static async Task<(bool IsSent, string Logged)> SendAsync(Func<string, int> respond)
    {
        var (batch, log) = (new SinkBatch(), new KeptLog());
        for (var number = 1; number <= 4; number++)
            batch.Add(Entry($"line {number}\n"));
        using var collector = new Collector(respond);
        using var http = new HttpClient(collector);
        var sender = new OtlpSender(new(new("http://collector.test/v1/logs"), IsGrpc: false), http, new FakeTimeProvider(), log);
        return (await sender.TrySendAsync(batch, CancellationToken.None), log.Text);
    }

    private sealed class Collector(Func<string, int> respond) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            new((HttpStatusCode)respond(Encoding.Latin1.GetString(await request.Content!.ReadAsByteArrayAsync(cancellationToken))));
    }
}
