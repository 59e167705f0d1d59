namespace Orchestrator.Control.Gateway;

/// <summary>Finds the secrets and configs that the gateway needs for a service's ingress routes (the <c>--domain</c>
/// options). The options refer to them by name, which always means the latest version. Pure.</summary>
public static class DomainSecrets
{
    /// <summary>Includes the configs with error and maintenance pages.</summary>
    public static IEnumerable<SecretOrConfig> Of(StateSnapshot state, ServiceSpec spec) =>
        GatewayOptions.Domains.IsSet(spec)
            ? GatewayOptions.SecretsOf(spec).Select(name => state.In(spec.Namespace).SecretNamed(name))
                .OfType<SecretOrConfig>().Concat(DomainPages.Of(state, spec))
            : [];

    /// <summary>Looks up the services that use the secret or config, by a key prefix in the store's index.</summary>
    public static IEnumerable<Service> UsersOf(StateSnapshot state, SecretOrConfig file) => file switch
    {
        { IsReplaced: true } => [],
        Secret => RouteIndexKeys.ServicesWithPrefix(state, RouteIndex.OnSecret(file.Namespace, file.Name)),
        _ => RouteIndexKeys.ServicesWithPrefix(state, RouteIndexKeys.OnConfig(file.Namespace, file.Name)),
    };

    /// <returns>why a newly referenced htpasswd secret cannot be used, or null</returns>
    public static string? BasicAuthProblem(StateSnapshot state, ServiceSpec spec, ServiceSpec? old = null) =>
        GatewayOptions.PasswordFilesOf(spec.Labels)
            .Where(name => !GatewayOptions.PasswordFilesOf(old?.Labels ?? StringMap.Empty).Contains(name))
            .Select(name => HtpasswdProblem(state, spec, name)).FirstOrDefault(problem => problem is not null);

    private static string? HtpasswdProblem(StateSnapshot state, ServiceSpec spec, string name)
    {
        if (state.In(spec.Namespace).SecretNamed(name) is not { } secret)
            // Do not echo a value with a colon: it may be a user and password that were given instead of a name.
            return name.Contains(':', StringComparison.Ordinal)
                ? "--domain-basic-auth takes the name of a secret with an htpasswd file, not a user and password"
                : $"--domain-basic-auth: secret {name} not found: create it with "
                    + $"'htpasswd -nB USER | swarmnet secret create{Namespaces.Flag(spec.Namespace)} {name} -'";
        return ContentProblem(secret) is { } problem ? $"--domain-basic-auth: secret {name}: {problem}" : null;
    }

    /// <returns>why a service cannot use this next version of a secret as its htpasswd file, or null</returns>
    public static string? RotationProblem(StateSnapshot state, Secret next) =>
        UsersOf(state, next).FirstOrDefault(service => GatewayOptions.PasswordFilesOf(service.Spec.Labels)
            .Contains(next.Name, StringComparer.OrdinalIgnoreCase)) is { } user
        && ContentProblem(next) is { } problem
            ? $"service {user.Spec.Name} uses this secret as its htpasswd file: {problem}"
            : null;

    private static string? ContentProblem(Secret secret) => secret switch
    {
        { IsTemplate: true } => "a template is expanded only for tasks: store the file without a template driver",
        { Driver: not null } => "a driver provides values only to tasks: use a secret with stored data",
        _ => HtpasswdFile.Problem(secret.Data.Span),
    };
}
