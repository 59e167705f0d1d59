using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;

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

    /// <param name="line">^ stands for a space within an argument</param>
    protected Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", Address, .. line.Split(' ').Select(word => word.Replace('^', ' '))]);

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

    /// <summary>Makes the service one of an earlier release, which stored labels without today's checks.</summary>
    protected Task StoreLabelsAsync(string name, params string[] labels)
    {
        var old = Host.State.ServiceNamed(name)!;
        var added = labels.Select(label => label.Split('=', 2)).Select(pair => KeyValuePair.Create(pair[0], pair[1]));
        var next = old with { Spec = old.Spec with { Labels = old.Spec.Labels.SetItems(added), HasSafeDefaults = false } };
        return Host.ApplyAsync([.. Revisions.AddNext(Host.State, old, next, UpdateState.Updating, "", ApiHost.Now().CreatedAt)]);
    }

    /// <returns>the JSON of the problems of that kind; empty if there are none</returns>
    protected async Task<string> ProblemsAsync(string kind) => string.Concat(
        from problem in (await Host.GetAsync("/swarmnet/v1/problems")).Json.AsArray()
        where (string?)problem!["Kind"] == kind
        select string.Join(' ', problem!.AsObject().Select(field => field.Value?.ToString())));

    /// <returns>the standard error. A refused deployment must have changed nothing</returns>
    protected async Task<string> DeployFileAsync(string compose, int exitCode = ExitCode.Ok, string stack = "shop")
    {
        var before = Host.State.Index;
        var outcome = await new StackFolder(Address, compose).RunAsync($"deploy -d --prune --resolve-image never {stack}");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
        if (exitCode != ExitCode.Ok)
            Assert.That(Host.State.Index, Is.EqualTo(before));
        return outcome.Error;
    }

    protected string? LabelOf(string service, string label) =>
        Host.State.ServiceNamed(service)!.Spec.Labels.GetValueOrDefault($"swarmnet.{label}");
}
