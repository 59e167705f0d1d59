using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>Runs an attached command through the entrypoint, by Docker's rules: a service's own entrypoint replaces
/// both the entrypoint and the command of its image. Pure.</summary>
internal static class ExecEntrypoint
{
    /// <exception cref="ApiException">the result would be no command, or not the one that the service runs</exception>
    public static ExecStreamRequest AddTo(ExecStreamRequest request, ServiceSpec service)
    {
        var container = service.Template.Container;
        ImmutableArray<string> kept =
            [.. container.Command is [""] ? [] : container.Command, .. request.Command.IsEmpty ? container.Args : []];
        // Only the start of a container expands them, because their values may be secrets.
        if (ContainerOptions.ExpandsVariables.Of(service) && kept.Any(RefersToVariable))
            throw ApiException.Conflict(
                $"the command line of service {service.Name} has variables: add --detach, or omit --with-entrypoint");
        request = request with { Command = [.. kept, .. request.Command] };
        if (container.Command.IsEmpty)
            return request with { EntrypointImage = container.Image };
        return request.Command.IsEmpty
            ? throw ApiException.Bad($"service {service.Name} has neither an entrypoint nor a command: specify one")
            : request;
    }

    private static bool RefersToVariable(string word) =>
        word.Contains("$(", StringComparison.Ordinal) || word.Contains("$$", StringComparison.Ordinal);
}
