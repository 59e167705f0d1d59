using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands;

/// <summary>Finds objects by name, and suggests similar names for an unknown one.</summary>
internal static class NameSearch
{
    public const string Self = "self";

    public static Task<ServiceDto> ServiceAsync(Invocation cli, string name, CancellationToken ct) =>
        WithHintAsync(cli, ServiceClient.Kind, name, cli.Api.GetServiceAsync, ct);

    public static async Task<NodeDto> NodeAsync(Invocation cli, string name, CancellationToken ct) =>
        await WithHintAsync(cli, NodeClient.Kind, await ResolveSelfAsync(cli, name, ct), cli.Api.GetNodeAsync, ct);

    public static async Task<SwarmInfoDto> SwarmInfoAsync(Invocation cli, CancellationToken ct) =>
        (await cli.Api.GetInfoAsync(ct)).Swarm;

    public static string NameOf(NodeDto node) =>
        !string.IsNullOrEmpty(node.Spec.Name) ? node.Spec.Name : node.Description.Hostname ?? node.Id;

    public static async Task<string> ResolveSelfAsync(Invocation cli, string name, CancellationToken ct)
    {
        if (name != Self)
            return name;
        var id = (await SwarmInfoAsync(cli, ct)).NodeId;
        return id.Length > 0
            ? id
            : throw new CliException(
                ExitCode.Unreachable, "this host is not in a cluster, so \"self\" does not refer to a node",
                $"at {cli.Address}",
                "Start a cluster with \"swarmnet init\", or join one with \"swarmnet join\".");
    }

    /// <summary>Sends a request for the named object. If there is none, the error suggests similar names.</summary>
    public static async Task<T> WithHintAsync<T>(
        Invocation cli, ArgumentKind kind, string name, Func<string, CancellationToken, Task<T>> request,
        CancellationToken ct)
    {
        try
        {
            return await request(name, ct);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            var names = await kind.ListNamesAsync(cli.Api, ct);
            throw new CliException(
                e.ExitCode, $"there is no {kind.Name} \"{name}\"", e.Where, Suggestions.DidYouMean(name, names)
                    ?? $"List them: swarmnet {kind.Name} ls");
        }
    }

    public static Task WithHintAsync(
        Invocation cli, ArgumentKind kind, string name, Func<string, CancellationToken, Task> request,
        CancellationToken ct) =>
        WithHintAsync<bool>(cli, kind, name, async (id, token) =>
        {
            await request(id, token);
            return true;
        }, ct);
}
