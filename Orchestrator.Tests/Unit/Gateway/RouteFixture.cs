using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The CLI against a real API, on a manager whose node can run the gateway.</summary>
internal abstract class RouteFixture
{
    protected const string Passwords = "admin:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\n";

    protected ApiHost Host { get; private set; } = null!;

    protected string Address => Host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    [SetUp]
    public async Task StartAsync()
    {
        Host = await ApiHost.StartManagerAsync();
        await SetNetworkingAsync(new NodeNetworking());
    }

    [TearDown]
    public async Task StopAsync() => await Host.DisposeAsync();

    protected Task SetNetworkingAsync(NodeNetworking networking)
    {
        var node = Host.State.Node(FakeNode.Id)!;
        return Host.ApplyAsync(Change.Update(node with
        {
            Number = 1,
            Description = node.Description with { Networking = networking },
        }));
    }

    protected Task<CliOutcome> RunAsync(string line) => CliRun.RunAsync(["-H", Address, .. line.Split(' ')]);

    protected async Task<CliOutcome> SucceedAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome;
    }

    protected async Task<string> RefusalAsync(string line, int exitCode = 1)
    {
        var before = Host.State.Index;
        var outcome = await RunAsync(line);
        Assert.That((outcome.ExitCode, Host.State.Index), Is.EqualTo((exitCode, before)), outcome.Error);
        return outcome.Error;
    }

    protected static string Create(string name, string flags) => $"service create -d --no-resolve-image --name {name} {flags} app";

    protected static string Update(string name, string flags) => $"service update -d {flags} {name}";

    protected static string SecretBody(string name, string text) =>
        $$"""{"Name":"{{name}}","Data":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(text))}}"}""";

    protected async Task CreateSecretAsync(string name, string text) =>
        TestUsers.Expect(201, await Host.PostAsync("/secrets/create", SecretBody(name, text)));

    protected string? LabelOf(string service, string label) =>
        Host.State.ServiceNamed(service)!.Spec.Labels.GetValueOrDefault($"swarmnet.{label}");
}
