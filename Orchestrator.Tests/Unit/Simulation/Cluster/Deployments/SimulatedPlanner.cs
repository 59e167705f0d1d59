using System.Net;
using System.Text.Json;
using Orchestrator.Contracts;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Deployments.Planning;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Runs the product's planner on a simulated manager. Its registry responds at once, so a request awaits
/// only its proposals.</summary>
internal static class SimulatedPlanner
{
    /// <summary>All seeds share it: it caches only images that the registry has.</summary>
    private static readonly ApiContext Api =
        new(new FakeNode(), new(() => new EmptyRegistry(), new InsecureRegistries(), TimeProvider.System));

    /// <param name="beginsAttempt">called before each attempt; a conflict causes another one</param>
    public static Task DeployAsync(ManagerContext manager, DesiredStackDto document, Action beginsAttempt)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(document, DeploymentJson.Wire.DesiredStackDto);
        var planner = new DeploymentPlanner(Api, manager, StackVersion.Stack, () =>
        {
            beginsAttempt();
            return JsonSerializer.Deserialize(json, DeploymentJson.Wire.DesiredStackDto)!;
        });
        return planner.RunAsync(isSubmission: true, CancellationToken.None);
    }

    private sealed class EmptyRegistry : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken ct) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound) { RequestMessage = request });
    }
}
