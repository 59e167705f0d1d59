using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Options;

public sealed class ProbingTests
{
    [TestCase("http", "8080", ProbeKind.Http, "http://localhost:8080/")]
    [TestCase("http", ":8080/healthz?full=1", ProbeKind.Http, "http://localhost:8080/healthz?full=1")]
    [TestCase("http", "8080/healthz", ProbeKind.Http, "http://localhost:8080/healthz")]
    [TestCase("http", "/healthz", ProbeKind.Http, "http://localhost:80/healthz")]
    [TestCase("http", "127.0.0.1:81/a b", ProbeKind.Http, "http://localhost:81/a%20b")]
    [TestCase("http", " https://localhost:8443/x ", ProbeKind.Http, "https://localhost:8443/x")]
    [TestCase("http", ":8080/check?u=http://x", ProbeKind.Http, "http://localhost:8080/check?u=http://x")]
    [TestCase("http", "8080?u=http://x", ProbeKind.Http, "http://localhost:8080/?u=http://x")]
    [TestCase("tcp", "5432", ProbeKind.Tcp, "5432")]
    [TestCase("tcp", ":5432", ProbeKind.Tcp, "5432")]
    [TestCase("exec", """["pg_isready", ""]""", ProbeKind.Exec, """["pg_isready", ""]""")]
    [TestCase("grpc", ":9090/shop.Orders", ProbeKind.Grpc, "9090/shop.Orders")]
    [TestCase("cmd", "pg_isready -q", ProbeKind.Command, "pg_isready -q")]
    public void A_probe_target_accepts_common_notations(string way, string text, ProbeKind expected, string target)
    {
        var spec = SpecOf(("swarmnet.live." + way, text));
        Assert.That(OptionRules.Validate(spec), Is.Null);
        var probe = ServiceOptions.Liveness.Read(spec.Labels)!;
        Assert.That((probe.Kind, probe.Target), Is.EqualTo((expected, target)));
        Assert.That(ServiceOptions.Readiness.Read(spec.Labels), Is.Null);
    }

    [TestCase("http", "example.com/healthz", "expected a port and path of the task")]
    [TestCase("http", "ftp://localhost/x", "expected a port and path of the task")]
    [TestCase("http", "", "expected a port and path of the task")]
    [TestCase("http", "70000/x", "expected a port and path of the task")]
    [TestCase("tcp", "http", "expected a port such as 5432")]
    [TestCase("cmd", " ", "expected a shell command")]
    [TestCase("interval", "10s", "the probe has no target: set one of swarmnet.ready.cmd, swarmnet.ready.http, swarmnet.ready.tcp")]
    [TestCase("interval", "1ms", "must be at least 100ms")]
    [TestCase("timeout", "5", "expected a duration")]
    [TestCase("retries", "0", "expected an integer from 1 to 1000")]
    [TestCase("path", "/", "unknown probe setting: expected one of cmd, http, tcp, exec, grpc, interval, timeout, start-period, retries")]
    [TestCase("exec", "pg_isready -q", "expected a JSON array")]
    [TestCase("exec", "[]", "expected a JSON array")]
    [TestCase("exec", """["a\u0000"]""", "expected a JSON array")]
    [TestCase("grpc", "orders", "expected a port and optional service")]
    [TestCase("http-headers", """["Host"]""", "ASCII headers")]
    [TestCase("http-headers", """["A: b\r\nC: d"]""", "ASCII headers")]
    [TestCase("successes", "0", "expected an integer from 1 to 1000")]
    public void An_invalid_probe_label_is_explained(string name, string text, string problem) =>
        Assert.That(OptionRules.Validate(SpecOf(("swarmnet.ready." + name, text))),
            Does.Match($@"^labels? swarmnet\.ready\.({name}|\*): ").And.Contain(problem));

    [Test]
    public void Probe_types_are_mutually_exclusive() =>
        Assert.That(OptionRules.Validate(SpecOf(("swarmnet.ready.cmd", "true"), ("swarmnet.ready.tcp", "80"))),
            Is.EqualTo("labels swarmnet.ready.cmd and swarmnet.ready.tcp are mutually exclusive"));

    [TestCase("live.http-headers", "[]", "label swarmnet.live.http-headers: requires swarmnet.live.http")]
    [TestCase("live.successes", "2", "label swarmnet.live.successes: unknown probe setting")]
    public void A_setting_without_effect_is_refused(string name, string text, string problem) =>
        Assert.That(OptionRules.Validate(SpecOf(("swarmnet.live.tcp", "80"), ("swarmnet." + name, text))), Does.StartWith(problem));

    [Test]
    public void A_flag_takes_a_single_header_without_json() => Assert.That(
        ProbeSyntax.Headers.Parse(ProbeSyntax.Headers.Normalize("If-Match: \"a\"")).Value.Single(), Is.EqualTo("If-Match: \"a\""));

    [Test]
    public void Times_have_defaults()
    {
        var labels = SpecOf(("swarmnet.ready.tcp", "80"), ("swarmnet.live.tcp", "80"), ("swarmnet.live.retries", "5")).Labels;
        var ready = new HealthCheck
        {
            Interval = TimeSpan.FromSeconds(10), Timeout = TimeSpan.FromSeconds(5), StartPeriod = TimeSpan.FromSeconds(10), Retries = 3,
        };
        Assert.That(ServiceOptions.Readiness.Read(labels)!.Timing, Is.EqualTo(ready));
        Assert.That(ServiceOptions.Liveness.Read(labels)!.Timing, Is.EqualTo(ready with { StartPeriod = TimeSpan.Zero, Retries = 5 }));
    }

    private static ServiceSpec SpecOf(params (string Name, string Text)[] labels) => new()
    {
        Name = "web",
        Labels = StringMap.Empty.AddRange(labels.Select(label => KeyValuePair.Create(label.Name, label.Text))),
        Template = new TaskTemplate { Container = new ContainerSpec { Image = "web:1" } },
    };
}
