using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Access;

internal static class IsolationRig
{
    public const string Deploy = "stack deploy -d --resolve-image never -c - shop";

    public static string Compose(string keys = "", string top = "") => $"services: {{ web: {{ image: 'app:1', {keys} }} }}\n{top}";

    /// <summary>A manager that has enabled the current log format, so its services are new ones.</summary>
    public static async Task<ApiHost> StartHostAsync()
    {
        var host = await ApiHost.StartManagerAsync();
        await host.Proposer.ProposeAsync(new Transaction { Format = Formats.Current }, CancellationToken.None);
        return host;
    }

    public static async Task<ManifestCluster> StartClusterAsync() => new(await StartHostAsync());

    /// <summary>Turns the service into one that an earlier version has created.</summary>
    public static Task MakeOlderAsync(this ApiHost host, Service service) => host.ApplyAsync(
    [
        Change.Update(service with { Spec = service.Spec with { HasSafeDefaults = false } }),
        .. host.State.RevisionsOf(service.Id).Select(old => Change.Update(old with { Spec = old.Spec with { HasSafeDefaults = false } })),
    ]);

    /// <param name="runtimes">the first is the default</param>
    public static Node WithRuntimes(this Node node, params string[] runtimes) => node with
    {
        Description = node.Description with { Plugins = [$"DefaultRuntime/{runtimes[0]}", .. runtimes.Select(name => $"Runtime/{name}")] },
    };

    public static Task SetRuntimesAsync(this ManifestCluster cluster, params string[] runtimes) =>
        cluster.Host.ApplyAsync(Change.Update(cluster.State.Node(FakeNode.Id)!.WithRuntimes(runtimes)));

    public static Problem[] ProblemsOf(StateSnapshot state, ProblemKind kind) =>
        [.. ClusterProblems.Of(state, new GroupStatus(), DateTimeOffset.UnixEpoch).Where(problem => problem.Kind == kind)];
}
