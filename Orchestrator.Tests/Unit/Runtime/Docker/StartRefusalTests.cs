using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Container start errors, with the messages and status codes of different engine versions.</summary>
public sealed class StartRefusalTests
{
    [TestCase(409, "cannot join network of a non running container: owner", "exited", TestName = "Until_27_the_owner_of_the_network_has_ended")]
    [TestCase(404, "No such container: owner", null, TestName = "Until_27_the_owner_of_the_network_is_gone")]
    [TestCase(500, "failed to set up container networking: cannot join network namespace of a non running container: container /owner is exited",
        "exited", TestName = "From_28_on_the_owner_of_the_network_has_ended")]
    [TestCase(500, "failed to set up container networking: No such container: owner", null, TestName = "From_28_on_the_owner_of_the_network_is_gone")]
    public async Task A_task_that_shares_a_network_waits_for_its_owner(int status, string message, string? owner)
    {
        var e = await RefuseAsync(status, message, "\"NetworkMode\":\"container:owner\"", owner);
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Pending));
        Assert.That(e.Message, Does.Contain(message));
    }

    [TestCase("driver failed programming external connectivity on endpoint web (1f): Bind for 0.0.0.0:8080 failed: port is already allocated")]
    [TestCase("driver failed programming external connectivity on endpoint web (1f): Error starting userland proxy: listen tcp4 0.0.0.0:8080: bind: address already in use")]
    [TestCase("failed to set up container networking: driver failed programming external connectivity on endpoint web (1f): failed to bind host port for 0.0.0.0:8080:172.17.0.2:80/tcp: address already in use")]
    [TestCase("failed to set up container networking: driver failed programming external connectivity on endpoint web (1f): failed to bind host port 0.0.0.0:8080/tcp: address already in use")]
    public async Task A_port_conflict_names_the_other_container(string message)
    {
        var e = await RefuseAsync(500, message, Published(8080), owner: null);
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Is.EqualTo($"host port 8080 is already in use on this node by container other: {message}"));
    }

    [Test]
    public async Task A_port_that_a_program_of_the_host_has_is_named()
    {
        using var program = new TcpListener(IPAddress.Any, 0);
        program.Start();
        var port = ((IPEndPoint)program.LocalEndpoint).Port;
        var e = await RefuseAsync(500, "it cannot be had", Published(port), owner: null);
        Assert.That(e.Message, Is.EqualTo($"host port {port} is already in use on this node: it cannot be had"));
    }

    [Test]
    public async Task An_error_caused_by_the_task_keeps_the_engines_message()
    {
        const string message = "exec: \"nope\": executable file not found in $PATH";
        var e = await RefuseAsync(400, message, Published(0), owner: null);
        Assert.That((e.Failure, e.Message), Is.EqualTo((RuntimeFailure.Rejected, message)));
    }

    [Test]
    public async Task A_container_that_is_just_being_removed_is_gone()
    {
        var e = await RefuseAsync(409, "container is marked for removal and cannot be started", "\"Memory\":0", null, state: "removing");
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.NotFound));
    }

    private static string Published(int port) =>
        $$"""
        "PortBindings":{"80/tcp":[{"HostIp":"","HostPort":"{{port}}"}]}
        """;

    /// <param name="hostConfig">HostConfig fields of the container to start.</param>
    /// <param name="owner">State of the container "owner". Null if it does not exist.</param>
    private static async Task<RuntimeException> RefuseAsync(
        int status, string message, string hostConfig, string? owner, string state = "created")
    {
        await using var engine = await FakeEngine.StartAsync(context =>
            HttpMethods.IsPost(context.Request.Method) ? context.Refuse(status, message)
            : context.Request.Path.Value!.Split('/')[2..] switch
            {
                ["containers", "c1", "json"] => context.Json($$$"""
                    {"Id":"c1","State":{"Status":"{{{state}}}"},"HostConfig":{ {{{hostConfig}}} },
                     "Config":{"Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1"} } }
                    """),
                ["containers", "owner", "json"] when owner is not null =>
                    context.Json($$$"""{"Id":"owner","State":{"Status":"{{{owner}}}","Running":false}}"""),
                ["containers", "json"] => context.Json("""
                    [{"Id":"c2","Names":["/other"],"State":"running","Ports":[{"IP":"0.0.0.0","PrivatePort":80,"PublicPort":8080,"Type":"tcp"}]}]
                    """),
                ["networks"] => context.Json("[]"),
                _ => context.Refuse(404, "there is no such thing"),
            });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        return await Failing.Of(() => runtime.StartAsync("c1", default));
    }
}
