using System.Net.Sockets;
using Docker.DotNet.Models;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class EngineClientTests
{
    [TestCase("1.41", "1.41")]
    [TestCase("1.47", "1.47")]
    [TestCase("1.52", "1.50")]
    public async Task Both_sides_agree_on_the_older_api_version_once(string engineSpeaks, string agreed)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("{}"), engineSpeaks);
        using var client = engine.Client();
        await InfoAsync(client, default);
        await InfoAsync(client, default);
        Assert.That(engine.Requests,
            Is.EqualTo(new[] { "GET /version", $"GET /v{agreed}/info", $"GET /v{agreed}/info" }));
    }

    [Test]
    public async Task An_engine_that_is_too_old_is_named_with_both_versions()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("{}"), "1.40");
        using var client = engine.Client();
        var e = await Failing.Of(() => client.NegotiateAsync(default).AsTask());
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
        Assert.That(e.Message, Does.Contain("1.40").And.Contain("1.41").And.Contain("20.10"));
    }

    [Test]
    public async Task An_engine_that_speaks_only_newer_versions_is_not_used_and_the_reason_is_named()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("{}"));
        engine.Version = """{"ApiVersion":"1.60","MinAPIVersion":"1.52"}""";
        var probe = await DockerProbe.CheckAsync(engine.Endpoint, TimeProvider.System, default);
        Assert.That(probe.Usable, Is.False);
        Assert.That(probe.Reason, Does.Contain("too new").And.Contain("1.52").And.Contain("1.50").And.Contain("update swarmnet"));
    }

    [Test]
    public async Task An_endpoint_that_is_not_a_Docker_engine_is_reported()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("{}"));
        engine.Version = "{}";
        var probe = await DockerProbe.CheckAsync(engine.Endpoint, TimeProvider.System, default);
        Assert.That(probe.Usable, Is.False);
        Assert.That(probe.Reason, Does.Contain("not a Docker engine"));
    }

    [Test]
    public async Task An_out_of_range_date_fails_the_call_with_a_parse_error()
    {
        await using var engine = await FakeEngine.StartAsync(
            context => context.Json("[{\"Id\":\"sha256:1\",\"Created\":-62167219200}]"));
        using var client = engine.Client();
        var e = await Failing.Of(() => client.RequestAsync(
            (docker, token) => docker.Images.ListImagesAsync(new(), token), default));
        Assert.That(e.Message, Does.Contain("cannot parse the response"));
    }

    [Test]
    public async Task An_engine_that_hangs_is_unavailable_after_the_deadline()
    {
        await using var engine = await FakeEngine.StartAsync(FakeAnswers.Hang);
        using var client = engine.Client(answerSeconds: 0.3);
        var e = await Failing.Of(() => InfoAsync(client, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
        Assert.That(e.Message, Does.Contain("0.3 s").And.Contain(engine.Endpoint));
    }

    [Test]
    public async Task An_answer_that_stalls_half_way_is_unavailable_too()
    {
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            context.Response.ContentLength = 100;
            await context.Response.WriteAsync("{");
            await FakeAnswers.Hang(context);
        });
        using var client = engine.Client(answerSeconds: 0.3);
        var e = await Failing.Of(() => InfoAsync(client, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
    }

    [Test]
    public async Task The_callers_cancellation_is_no_failure_of_the_engine()
    {
        await using var engine = await FakeEngine.StartAsync(FakeAnswers.Hang);
        using var client = engine.Client();
        using var cancel = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
        await Assert.CatchAsync<OperationCanceledException>(
            () => InfoAsync(client, cancel.Token));
    }

    [Test]
    public async Task A_missing_socket_and_a_dead_one_are_told_apart()
    {
        var directory = Directory.CreateTempSubdirectory().FullName;
        var missing = await DockerProbe.CheckAsync($"unix://{directory}/none.sock", TimeProvider.System, default);
        using (var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
            socket.Bind(new UnixDomainSocketEndPoint($"{directory}/dead.sock")); // Bound, but not listening.
        var dead = await DockerProbe.CheckAsync($"unix://{directory}/dead.sock", TimeProvider.System, default);
        Directory.Delete(directory, recursive: true);
        Assert.That(missing, Is.EqualTo(new DockerProbe(
            false, $"there is no Docker engine at unix://{directory}/none.sock: the socket does not exist")));
        Assert.That(dead.Usable, Is.False);
    }

    [Test]
    public void A_forbidden_socket_says_what_to_do()
    {
        var e = EngineFailures.Unreachable("unix:///x", new HttpRequestException("no", new SocketException(
            (int)SocketError.AccessDenied)));
        Assert.That(e.Message, Does.Contain("permission denied").And.Contain("group"));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
    }

    [TestCase("tcp://1.2.3.4:2375")]
    [TestCase("unix://relative")]
    [TestCase("/var/run/docker.sock")]
    public async Task An_address_that_is_no_unix_socket_is_refused_with_an_example(string address)
    {
        var probe = await DockerProbe.CheckAsync(address, TimeProvider.System, default);
        Assert.That(probe.Reason, Does.Contain(address).And.Contain("unix:///var/run/docker.sock"));
        var tooLong = await DockerProbe.CheckAsync("unix:///" + new string('x', 200), TimeProvider.System, default);
        Assert.That(tooLong.Reason, Does.Contain("too long"));
    }

    [Test]
    public async Task The_API_version_is_renegotiated_after_a_lost_connection()
    {
        var drop = true;
        await using var engine = await FakeEngine.StartAsync(context =>
        {
            if (drop)
                context.Abort();
            return context.Json("{}");
        });
        using var client = engine.Client();
        await Failing.Of(() => InfoAsync(client, default));
        drop = false;
        await InfoAsync(client, default);
        Assert.That(engine.Requests.Count(request => request == "GET /version"), Is.EqualTo(2));
    }

    [Test]
    public async Task The_API_version_is_renegotiated_after_an_engine_downgrade()
    {
        var speaks = "1.47";
        await using var engine = await FakeEngine.StartAsync(
            context => context.Request.Path == $"/v{speaks}/info"
                ? context.Json("{}")
                : context.Refuse(400, $"client version is too new. Maximum supported API version is {speaks}"),
            speaks);
        using var client = engine.Client();
        await InfoAsync(client, default);
        speaks = "1.41";
        engine.Version = """{"ApiVersion":"1.41"}""";
        Assert.That((await Failing.Of(() => InfoAsync(client, default))).Failure, Is.EqualTo(RuntimeFailure.Unavailable));
        await InfoAsync(client, default);
    }

    [TestCase(500, "dial unix /run/containerd/containerd.sock: refused", RuntimeFailure.Unavailable, "containerd")]
    [TestCase(500, "rpc error: code = Unavailable desc = error reading from server: EOF", RuntimeFailure.Unavailable, "EOF")]
    [TestCase(503, "busy", RuntimeFailure.Unavailable, "busy")]
    [TestCase(400, "invalid mount config", RuntimeFailure.Rejected, "invalid mount config")]
    [TestCase(500, "", RuntimeFailure.Rejected, "status 500")]
    public async Task Engine_errors_are_classified(
        int status, string message, RuntimeFailure failure, string text)
    {
        await using var engine = await FakeEngine.StartAsync(context => message.Length == 0
            ? context.Json("", status)
            : context.Refuse(status, message));
        using var client = engine.Client();
        var e = await Failing.Of(() => InfoAsync(client, default));
        Assert.That(e.Failure, Is.EqualTo(failure));
        Assert.That(e.Message, Does.Contain(text));
    }

    [Test]
    public async Task Ids_are_escaped_to_prevent_path_traversal()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Refuse(404, "No such container"));
        using var client = engine.Client();
        foreach (var id in new[] { "a/../b?c", "..", "" })
            Assert.That(await client.FindContainerAsync(id, default), Is.Null);
        Assert.That(engine.Requests, Is.EqualTo(new[] { "GET /version", "GET /v1.41/containers/a%2F..%2Fb%3Fc/json" }));
    }

    private static Task<SystemInfoResponse> InfoAsync(EngineClient client, CancellationToken ct) =>
        client.RequestAsync((docker, token) => docker.System.GetSystemInfoAsync(token), ct);
}
