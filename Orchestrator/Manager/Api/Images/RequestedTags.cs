using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Images;

/// <summary>A client resolves a tag with <c>/distribution</c>, which knows only the namespace. This resolves such a tag
/// again for the service, which may have its own build, or must not get one.</summary>
internal static class RequestedTags
{
    /// <summary>Changes the body in place.</summary>
    /// <param name="stored">null for a new service</param>
    /// <exception cref="ApiException">the service's registry cannot resolve the tag</exception>
    public static async Task ResolveAsync(
        ApiContext context, ManagerContext manager, HttpContext http, ServiceSpecDto body, ServiceSpec? stored)
    {
        var (state, task, ct) = (manager.State, body.TaskTemplate, http.RequestAborted);
        foreach (var container in task is not null && ImageCatalog.HasCopies(state) ? task.Containers() : [])
        {
            if (!ImageName.TryParse(container.Image, out var name)
                || stored?.Template.AllImages().Contains(name.Text) == true
                || new ImageTag(state, name.WithoutDigest).Resolve() is not { } general
                || (name.Digest.Length > 0 && name.Text != name.PinnedTo(general.Name.Digest)))
                continue;
            var auth = RegistryCredentials.HeaderFor(name.Text, RegistryHeader.Text(http) ?? "");
            var use = new TagUse(name.WithoutDigest, body.Name ?? "", body.Labels)
            {
                Login = RegistryHeader.Credentials(auth), IsExplicit = true,
            };
            var found = await new BuiltTagLookup(context.Registries, manager.Time).ResolveAsync(state, use, stored, ct);
            if (found is null && name.Digest.Length > 0)
                found = await new ImageLookups(context).InRegistryAsync(manager, use, auth, stored, ct);
            if (found is { IsUncertain: true, Error: { } error })
                throw new ApiException(StatusCodes.Status502BadGateway, $"{use.Name.Text} may have a newer image, but "
                    + $"cannot be resolved: {error.Message}. To keep the deployed image, add --resolve-image changed");
            if (container == task!.ContainerSpec && task.Placement?.Platforms is not null && name.Digest.Length > 0
                && found?.Image.EndsWith(name.Digest, StringComparison.Ordinal) == false)
                task.Placement.Platforms = [.. found.Platforms.Select(NodeMapper.Platform)];
            if (found is not null)
                container.Image = new ImageTag(state, use.Name, stored).AsRequested(found.Image);
        }
    }
}
