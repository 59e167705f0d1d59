using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Runs commands in the namespace blue of a manager without agents, with a file on standard input.</summary>
internal sealed class DeploymentRig(ApiHost host) : IAsyncDisposable
{
    public const string Deploy = "stack deploy -d --prune --resolve-image never -c - shop";
    public const string Diff = "stack diff --prune --resolve-image never -c - shop";
    public const string Apply = "apply --resolve-image never -f -";

    public ApiHost Host => host;

    /// <summary>Null for the administrator.</summary>
    public TestUser? User { get; set; }

    /// <summary>Takes a request and the function that delivers it.</summary>
    public Func<HttpRequestMessage, Func<HttpResponseMessage>, HttpResponseMessage>? Intercept { get; set; }

    /// <summary>Null for the default.</summary>
    public TimeProvider? Clock { get; set; }

    public Func<CliContext, CliContext> Customize { get; set; } = context => context;

    public static async Task<DeploymentRig> StartAsync(string quota = "{}")
    {
        var host = await ApiHost.StartManagerAsync();
        await host.CreateNamespaceAsync("blue", quota);
        return new(host);
    }

    /// <param name="services">such as <c>web: ports: [80]</c></param>
    public static string Compose(params IEnumerable<string> services) => "services:\n" + string.Concat(
        services.Select(service => service.Split(':', 2)).Select(parts =>
            $"  {parts[0]}: {{ {(parts[1].Contains("image:", StringComparison.Ordinal) ? "" : "image: registry.test/app, ")}{parts[1]} }}\n"));

    public Task<CliOutcome> RunAsync(string line, string input = "") => CliRun.RunAsync(
        context => Customize(context) with
        {
            FixedAddress = ApiAddress.Parse(host.TcpAddress()) with { Decorate = inner => new Handler(inner, this) },
            Clock = Clock ?? context.Clock,
            Variable = name => name == "SWARMNET_NAMESPACE" ? "blue" : null,
            OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(input)),
        },
        line.Split(' '));

    /// <returns>the lines of standard output, without ids</returns>
    public async Task<string[]> OkAsync(string line, string input = "")
    {
        var outcome = await RunAsync(line, input);
        Assert.That(outcome.ExitCode, Is.Zero, $"{input}\n{outcome.Error}");
        return Regex.Replace(outcome.Out, @" \(id: \w+\)", "").Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>The deployed objects, with their revision numbers and without ids.</summary>
    public string[] Objects()
    {
        var state = host.State;
        return
        [
            .. state.Services.Values.Select(one => $"service {one.Namespace}/{one.Spec.Name} {one.Revision}")
                .Concat(state.Networks.Values.Select(one => $"network {one.Namespace}/{one.Spec.Name}"))
                .Concat(state.All(StoredKinds.ServiceNames).Values.Select(one => $"name {one.Namespace}/{one.Spec.Name}"))
                .Concat(state.Secrets.Values.Concat<SecretOrConfig>(state.Configs.Values).Where(one => !one.IsReplaced)
                    .Select(one => $"file {one.Namespace}/{one.Name} {one.Number} {Encoding.UTF8.GetString(one.Data.Span)}"))
                .Order(StringComparer.Ordinal),
        ];
    }

    public ValueTask DisposeAsync() => host.DisposeAsync();

    private sealed class Handler(HttpMessageHandler inner, DeploymentRig rig) : DelegatingHandler(inner)
    {
        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (rig.User is { } user)
                request.Headers.Add(ApiAuthenticator.TokenHeader, user.Token);
            return rig.Intercept?.Invoke(request, () => base.Send(request, cancellationToken)) ?? base.Send(request, cancellationToken);
        }
    }
}
