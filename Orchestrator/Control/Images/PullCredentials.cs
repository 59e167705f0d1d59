using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Images;

namespace Orchestrator.Control.Images;

/// <summary>Chooses a service's registry login: from --with-registry-auth, or else imagePullSecrets. Pure.</summary>
public static class PullCredentials
{
    /// <summary>Limits the cost of parsing the pull secrets, which happens for every task assignment.</summary>
    private const int MaxSecretBytes = 64 * 1024;
    private const int MaxSecrets = 16;

    /// <returns>the X-Registry-Auth header for one of the images; empty if there is none</returns>
    public static string For(StateSnapshot state, Service service, params IEnumerable<string> images)
    {
        var stored = service.RegistryAuth.Length == 0 || CopiedLogins.IsCopy(service.RegistryAuth)
            ? ""
            : RegistryCredentials.HeaderForAny(images, service.RegistryAuth);
        var names = SpecReferences.Of(service.Spec, ReferenceKind.PullSecret);
        if (HasLogin(stored) || !names.Any())
            return stored;
        var secrets = names.Take(MaxSecrets).Select(state.In(service.Namespace).SecretNamed) // the current versions
            .OfType<Secret>().Where(secret => secret.Data.Length <= MaxSecretBytes).ToArray();
        return images.Select(image => FindBest(secrets, image)).FirstOrDefault(found => found is not null)?.ToHeader()
            ?? stored;
    }

    /// <summary>The credentials of the newest service in the state's namespace that runs this repository.</summary>
    public static RegistryCredentials? OfRepository(StateSnapshot state, ImageName image) => (
        from service in state.Services.Values
        where service.RegistryAuth.Length > 0 || service.Spec.Labels.ContainsKey(WorkloadLabels.PullSecrets)
        where IsIn(service.Spec.Template.Container.Image, image)
            || IsIn(service.Spec.Labels.GetValueOrDefault(StackLabels.Image), image) // a build has a private name
        let header = For(state, service, image.Text)
        where HasLogin(header)
        orderby service.Meta.Version descending
        select RegistryCredentials.Read(header)).FirstOrDefault();

    private static bool IsIn(string? image, ImageName repository) =>
        ImageName.TryParse(image, out var used) && (used.Registry, used.Path) == (repository.Registry, repository.Path);

    /// <summary>A client without credentials sends no header, or one with an empty JSON object.</summary>
    private static bool HasLogin(string header) => header is not ("" or RegistryCredentials.None);

    /// <summary>As with the kubelet, the key with the longest matching path wins.</summary>
    private static RegistryCredentials? FindBest(Secret[] secrets, string image)
    {
        if (!ImageName.TryParse(image, out var name))
            return null;
        return secrets.Select(secret => Find(secret, name)).Where(found => found.Login is not null)
            .DefaultIfEmpty().MaxBy(found => found.Rank).Login;
    }

    private static (RegistryCredentials? Login, int Rank) Find(Secret secret, ImageName image)
    {
        try
        {
            var config = JsonNode.Parse(TextFile.Decode(secret.Data.Span)) as JsonObject;
            // The older format, .dockercfg, has the logins at the top level.
            return RegistryLogins.FindFor(config?["auths"] ?? config, image);
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException
            or InvalidOperationException)
        {
            return default; // the pull is anonymous, and the task reports the registry's refusal
        }
    }
}
