using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Usage;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The namespaces default and blue each run a service "web" with a volume on node2. red is empty.</summary>
internal static class TwoTeams
{
    public static async Task<ApiHost> StartAsync()
    {
        var host = await ApiHost.StartManagerAsync();
        host.Context.Manager = host.Context.Manager! with { Stats = new NoReadings() };
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", "node2")));
        await host.CreateNamespaceAsync("blue");
        await host.CreateNamespaceAsync("red");
        foreach (var space in (string[])["default", "blue"])
        {
            var created = Expect(201, await host.PostAsync($"/ns/{space}/services/create", """
                {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app:1",
                 "Mounts":[{"Type":"volume","Source":"data","Target":"/data"}]}}}
                """));
            var service = host.State.Service(new((string)created.Json["ID"]!))!;
            await host.AddTaskAsync(service, 1, TaskState.Running, "node2");
            var name = EngineNames.Of(service.Namespace, "data");
            await host.ApplyAsync(Change.Create(
                new Volume { Id = $"{space}0123456789", Name = name, EngineName = name, NodeId = new("node2"), Slots = ["web.1"] }));
        }
        return host;
    }

    public static string TcpAddress(this ApiHost host) => host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    /// <param name="onRequest">runs before each request of the command</param>
    public static Task<CliOutcome> RunLineAsync(
        this ApiHost host, string line, Action<HttpRequestMessage>? onRequest = null, Func<CliContext, CliContext>? adapt = null)
    {
        var address = ApiAddress.Parse(host.TcpAddress()) with { Decorate = inner => new Observer(inner, onRequest) };
        return CliRun.RunAsync(context => (adapt?.Invoke(context) ?? context) with { FixedAddress = address }, line.Split(' '));
    }

    public static Task<CliOutcome> RunLineAsync(this TestUser user, string line, Func<CliContext, CliContext>? adapt = null) =>
        user.Host.RunLineAsync(line, request => request.Headers.Add(ApiAuthenticator.TokenHeader, user.Token), adapt);

    private sealed class Observer(HttpMessageHandler inner, Action<HttpRequestMessage>? onRequest)
        : MessageProcessingHandler(inner)
    {
        protected override HttpRequestMessage ProcessRequest(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            onRequest?.Invoke(request);
            return request;
        }

        protected override HttpResponseMessage ProcessResponse(HttpResponseMessage response, CancellationToken cancellationToken) =>
            response;
    }

    private sealed class NoReadings : ITaskStats
    {
        public Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadAsync(IReadOnlyList<ServiceTask> tasks, CancellationToken ct) =>
            Task.FromResult<IReadOnlyDictionary<TaskId, TaskStats>>(new Dictionary<TaskId, TaskStats>());
    }
}
