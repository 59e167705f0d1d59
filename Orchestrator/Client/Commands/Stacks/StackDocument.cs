using System.CommandLine;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Turns the translated files into the document that a manager plans.</summary>
internal static class StackDocument
{
    public static IEnumerable<Option> ImageOptions(string defaultValue = ImageFlags.Always)
    {
        var resolve = Flag.Text(
            ImageFlags.Resolve, "Resolve image tags to digests, so that all tasks run the same image: "
            + $"always, changed (only images changed in the file), never (default {defaultValue})", "when");
        resolve.DefaultValueFactory = _ => defaultValue;
        return [resolve, ImageFlags.WithAuthFlag()];
    }

    /// <summary>Adds the settings of the image flags.</summary>
    public static async Task<DesiredStackDto> OfAsync(
        Invocation cli, IReadOnlyList<DesiredNamespaceDto> namespaces, CancellationToken ct)
    {
        var mode = cli.Choice(ImageFlags.Resolve, ImageFlags.Always, ImageFlags.Changed, ImageFlags.Never);
        foreach (var service in cli.IsOn(ImageFlags.WithAuth) ? namespaces.SelectMany(ns => ns.Services) : [])
            service.RegistryAuth = await CredentialsAsync(cli, service.Spec, ct);
        return new()
        {
            Namespaces = namespaces,
            ResolveImages = mode == ImageFlags.Always && !ImageFlags.IsAlwaysStated(cli) ? null : mode,
            ClientLogin = cli.Context.LoginName(),
        };
    }

    public static DesiredNamespaceDto Of(StackPlan plan) => new()
    {
        Services = plan.Services,
        Networks = plan.Networks,
        Secrets = [.. plan.Secrets.Select(Of)],
        Configs = [.. plan.Configs.Select(Of)],
        ServiceNames = plan.ServiceNames,
        BackupPolicies = [.. plan.Backups.Select(Of)],
        DisabledServices = [.. plan.DisabledServices],
        Source = plan.Source,
        Variables = plan.Variables,
    };

    /// <summary>The services that the command names after the stack, by their names in the files or in the cluster.
    /// </summary>
    /// <returns>their names in the cluster; null for the whole stack</returns>
    public static List<string>? NamedServices(Invocation cli, IReadOnlyList<StackPlan> plans)
    {
        var services = plans.SelectMany(plan => plan.Services).ToList();
        var keys = services.Select(service => service.Key!);
        return cli.Arguments.Count == 1 ? null : [.. cli.Arguments.Skip(1).SelectMany(Find)];

        IEnumerable<string> Find(string name)
        {
            var qualified = $"{cli.Arguments[0]}_{name}";
            if (services.FindAll(one => one.Spec.Name == qualified) is [_, ..] found
                || (found = services.FindAll(one => one.Key == name || one.Spec.Name == name)).Count > 0)
                return found.Select(one => one.Spec.Name!);
            if (plans.Any(plan => plan.DisabledServices.Overlaps([name, qualified])))
                throw CliException.Usage($"the profile of service {name} is not enabled: add {ComposeFiles.Profiles}");
            throw CliException.Usage(
                $"the files have no service {name}", null, Suggestions.DidYouMean(name, keys));
        }
    }

    private static DesiredFileDto Of(PlannedFile file) =>
        new() { Name = file.Name, Spec = file.Request, Location = $"{file.Location}", Equivalent = file.Equivalent };

    private static DesiredBackupPolicyDto Of(PlannedBackup one) =>
        new() { Spec = one.Policy, Location = $"{one.Location}" };

    /// <summary>A service stores one credential: that of its first image whose registry has one.</summary>
    private static async Task<string> CredentialsAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var registries = spec.TaskTemplate.Containers().Select(container => ImagePinning.RegistryOf(container.Image))
            .OfType<string>().Distinct().ToList();
        var found = new List<(string Registry, string Auth)>();
        foreach (var registry in registries.Count > 1 ? registries : []) // a single registry needs no search
            if (await new CredentialStore(cli.Context).FindAsync(registry, ct) is { } credentials)
                found.Add((registry, credentials.ToHeader()));
        if (found.Count > 1)
            cli.Error.WriteLine($"Warning: service {spec.Name} gets the credentials for {found[0].Registry} only, not "
                + $"those for {found[1].Registry}: a service stores the credentials of one registry");
        return found.Count > 0 ? found[0].Auth : await ImagePinning.CredentialsAsync(cli, spec.Container().Image, ct);
    }
}
