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
                e.ExitCode, $"there is no {kind.Name} \"{name}\"", e.Where,
                Suggestions.WithStackPrefix(name, names) ?? Suggestions.DidYouMean(name, names)
                ?? $"List them: swarmnet {kind.Name} ls");
        }
    }

    /// <summary>If an argument was not found because it lacks its stack's prefix, suggests the full name.</summary>
    public static async Task<CliException> WithStackHintAsync(
        Invocation cli, IReadOnlyList<string> arguments, CliException error, CancellationToken ct)
    {
        if (cli.ArgumentKind is not { } kind || error.ExitCode != ExitCode.NotFound || arguments.Count == 0)
            return error;
        if (error.Where is ['-', ..]) // the missing name is the value of that flag
            return error;
        // A name may continue with a slot, a path or a number: db.1, db:/tmp, web=3.
        var typed = arguments
            .Where((argument, index) => index == 0 || argument.Contains(':', StringComparison.Ordinal))
            .Select(argument => (Whole: argument, Start: argument.Split('.', ':', '=')[0])).ToList();
        if (await OptionalCall.TryAsync(() => kind.ListNamesAsync(cli.Api, ct), _ => true) is not { } known)
            return error;
        var names = known.ToHashSet(StringComparer.Ordinal);
        var hints = typed.Where(name => !names.Contains(name.Whole) && !names.Contains(name.Start))
            .Select(name => Suggestions.WithStackPrefix(name.Whole, names)
                ?? Suggestions.WithStackPrefix(name.Start, names));
        return hints.OfType<string>().FirstOrDefault() is { } fix ? error.WithFix(fix) : error;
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
