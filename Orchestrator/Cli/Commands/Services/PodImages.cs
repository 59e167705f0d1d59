using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Credentials;
using Orchestrator.Cli.Specs;
using Orchestrator.Registries;

namespace Orchestrator.Cli.Commands.Services;

/// <summary>Pins the images of init containers and sidecars by the rules of <see cref="ImageChoice"/>.</summary>
internal static class PodImages
{
    /// <returns>by container name</returns>
    public static IReadOnlyDictionary<string, string?> Of(ServiceSpecDto? spec) =>
        (spec?.PodContainers() ?? []).ToDictionary(one => one.Name!, one => one.ContainerSpec?.Image);

    /// <param name="before">from <see cref="Of"/>, before the spec was changed</param>
    /// <param name="auth">used only for the images of its own registry</param>
    /// <returns>the credentials to store: these, or else those of the first other image that has some</returns>
    public static async Task<string?> PinAsync(
        Invocation run, ServiceSpecDto spec, IReadOnlyDictionary<string, string?> before, string? auth,
        CancellationToken ct)
    {
        if (auth == RegistryCredentials.None)
            auth = await FindCredentialsAsync(run, spec, ct) ?? auth;
        var when = ImageFlags.WhenToResolve(run);
        foreach (var member in spec.PodContainers())
        {
            // The view has no placement, so the task's platforms stay those of the main image.
            var view = new ServiceSpecDto
            {
                Labels = member.Options, TaskTemplate = new TaskSpecDto { ContainerSpec = member.ContainerSpec },
            };
            var (container, old) = (view.Container(), before.GetValueOrDefault(member.Name!));
            var isNamed = container.Image != old;
            var isOther = old is null || ImageChoice.Tagged(container.Image) != ImageChoice.Tagged(old);
            if (when == ImageFlags.Changed && !isOther)
                container.Image = old;
            var resolves = when switch
            {
                null => isNamed && await ImageChoice.CanResolveAsync(run, view, ct),
                ImageFlags.Always => true,
                ImageFlags.Changed => isOther,
                _ => false,
            };
            var ownAuth = RegistryCredentials.HeaderFor(container.Image ?? "", auth ?? "") is [_, ..] own ? own : null;
            if (resolves)
                await ImageChoice.PinAsync(run, view, isNamed, ownAuth, isOther ? null : old, ct);
        }
        return auth;
    }

    private static async Task<string?> FindCredentialsAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct)
    {
        foreach (var member in spec.PodContainers())
            if (ImageName.TryParse(member.ContainerSpec?.Image, out var image)
                && await new CredentialStore(run.Context).FindAsync(image.Registry, ct) is { } found)
                return found.ToHeader();
        return null;
    }
}
