using System.Net;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Wherever a deployment stops, the same command reaches the result of an uninterrupted one.</summary>
public sealed class InterruptedDeploymentTests
{
    [Test]
    [Category("Slow")]
    public async Task The_same_command_completes_it(
        [Values("compose", "manifests", "apply")] string kind, [Values] bool losesLeader)
    {
        var (before, after) = kind == "compose" ? ComposeFiles() : Manifests();
        var command = kind == "apply" ? Apply : Deploy;
        var results = new List<string[]>();
        for (var isInterrupted = true; isInterrupted;)
        {
            await using var rig = await DeploymentRig.StartAsync("""{"Tasks":6}""");
            await rig.OkAsync(command, before);
            var start = rig.Objects();
            var manager = rig.Host.Context.Manager!;
            var failure = new Failure(rig.Host.Proposer, results.Count);
            if (losesLeader)
                rig.Host.Context.Manager = manager with { Proposer = failure };
            else
                rig.Intercept = failure.Deliver;
            await rig.RunAsync(command.Replace(" -d ", " -d --timeout 1ms ", StringComparison.Ordinal), after);
            isInterrupted = failure.HasHappened;

            rig.Host.Context.Manager = manager;
            rig.Intercept = null;
            var interrupted = rig.Objects();
            if (isInterrupted)
                await rig.OkAsync(command, after);
            Assert.That(interrupted, Is.EqualTo(start).Or.EqualTo(rig.Objects()), "all or nothing is stored");
            await rig.Host.CompleteDeploymentsAsync();
            results.Add(rig.Objects());
            await rig.OkAsync(command, after);
            Assert.That(rig.Objects(), Is.EqualTo(results[^1]), $"interruption {results.Count}");
        }
        Assert.That(results, Has.Count.GreaterThan(1).And.All.EqualTo(results[^1]));
    }

    [Test]
    public async Task An_election_counts_towards_the_timeout_of_a_rollback()
    {
        await using var rig = await DeploymentRig.StartAsync();
        foreach (var image in (string[])["app:1", "app:2"])
        {
            await rig.OkAsync(Deploy, Compose($"web: image: {image}"));
            await rig.Host.CompleteDeploymentsAsync();
        }
        var attempts = 0;
        rig.Clock = new SkippingClock();
        rig.Intercept = (request, send) =>
        {
            if (!request.RequestUri!.AbsolutePath.EndsWith("/rollback", StringComparison.Ordinal))
                return send();
            return ++attempts <= 3 ? Refusal(500, "no_leader") : send();
        };
        var outcome = await rig.RunAsync("stack rollback --timeout 10s shop");
        Assert.That(outcome.Error, Does.Contain("not converged within 7s"));

        static HttpResponseMessage Refusal(int status, string code) => new((HttpStatusCode)status)
        {
            Content = new StringContent($$"""{"message":"refused","code":"{{code}}"}"""),
        };
    }

    private static (string, string) ComposeFiles() => (
        Compose("a: secrets: [key]", "b: ports: ['8000:80']", "old: deploy: { replicas: 3 }", "unused:") + "secrets: { key: { content: one } }",
        Compose("a: secrets: [key], ports: ['8000:80']", "b: networks: [inner], configs: [page]", "new: deploy: { replicas: 3 }")
        + "secrets: { key: { content: two } }\nconfigs: { page: { content: x } }\nnetworks: { inner: {} }");

    private static (string, string) Manifests()
    {
        const string usesSecret = "envFrom: [{ secretRef: { name: env } }]";
        return (
            Secret("env", "A: one") + Secret("unused", "B: x") + Deployment("web", container: usesSecret) + Deployment("old") + ServiceFor("old"),
            Secret("env", "A: two") + Deployment("web", "registry.test/app:2", container: usesSecret) + ServiceFor("web")
            + Object("Namespace", "red") + InNamespace("red", Deployment("db")));
    }

    /// <summary>After some writes, one takes effect without a response, and nothing arrives after it.</summary>
    private sealed class Failure(IProposer log, int successes) : IProposer
    {
        private int _writes;

        public bool HasHappened => _writes > successes;

        public HttpResponseMessage Deliver(HttpRequestMessage request, Func<HttpResponseMessage> send)
        {
            if (!HasHappened)
            {
                var response = send();
                if (request.Method == HttpMethod.Get || ++_writes <= successes)
                    return response;
                response.Dispose();
            }
            throw new HttpRequestException("the client has stopped");
        }

        public async ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
        {
            if (!HasHappened)
            {
                var applied = await log.ProposeAsync(command, ct);
                if (++_writes <= successes)
                    return applied;
            }
            throw new ProposalException(ProposalFailure.NoLeader, "the leader has stopped");
        }

        public ValueTask ReadBarrierAsync(CancellationToken ct) => log.ReadBarrierAsync(ct);
    }
}
