using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates a service's <c>build</c> section into the arguments of <c>docker build</c>.</summary>
internal static class ServiceBuild
{
    public const string Key = "build";
    private const string ContextsKey = "additional_contexts";
    private const string InlineKey = "dockerfile_inline";
    private const string ServicePrefix = "service:";

    private static readonly string[] Unsupported =
        ["entitlements", "isolation", "privileged", "provenance", "sbom", "ulimits"];

    /// <returns>null if the service has no such section, or the stack is deployed without building</returns>
    public static PlannedBuild? Of(Section service, string? image, Stack stack)
    {
        if (!stack.Builds)
        {
            if (service.Has(Key) && image is not null)
                stack.BuildableImages.Add(image);
            if (!stack.IsCompose) // Docker Compose also prefers an existing image to a build
                service.Ignore(Key, "use stack deploy --build to build the image and push it to the nodes");
            return null;
        }
        return Plan(service, image, stack, dependents: []);
    }

    /// <param name="dependents">the sections of the services whose builds wait for this one</param>
    private static PlannedBuild? Plan(Section service, string? image, Stack stack, ImmutableArray<Section> dependents)
    {
        if (service.Find(Key) is not { } value || image is null)
            return null;
        if (!ImageName.TryParse(image, out var name) || name.Digest.Length > 0)
        {
            service.Error("image", "an image that is built needs a name without a digest, such as shop/web:2");
            return null;
        }
        if (service.Of(ShortForms.Build(value), service.PathOf(Key)) is not { } build)
            return null;
        if (!build.Has("context") && build.Location.Source.Folder != service.Location.Source.Folder)
            service.Warning(Key, "the context is the folder of the extended file, although Docker Compose would use "
                + "that of the project: specify context");
        var context = PathOf(build.Text("context") ?? ".", build.LocationOf("context"), stack);
        var (options, secrets) = (Options(build, context, service.Text("platform"), stack), new BuildSecrets(stack));
        List<PlannedBuild> bases = [];
        var contexts = Contexts(build, stack, [.. dependents, service], bases);
        var planned = new PlannedBuild(
            image, [$"--tag={image}", .. options, .. contexts, .. secrets.Flags(build), "--", context])
        {
            Variables = secrets.Variables, Bases = [.. bases], InlineDockerfile = build.Text(InlineKey),
        };
        build.ReportUnknownKeys();
        stack.BuiltImages.TryAdd(image, planned);
        var first = stack.BuiltImages[image];
        if (!first.Arguments.SequenceEqual(planned.Arguments) || first.InlineDockerfile != planned.InlineDockerfile)
            service.Error(Key, $"another service builds {image} differently: give each image its own name");
        return planned;
    }

    /// <summary>A Git repository or a remote archive, which the builder downloads.</summary>
    public static bool IsRemote(string context) => context.Contains("://", StringComparison.Ordinal)
        || context.StartsWith("git@", StringComparison.Ordinal);

    private static string PathOf(string context, SourceLocation location, Stack stack) =>
        IsRemote(context) ? context : stack.Project.Sources.FullPath(context, location.Source.Folder);

    /// <param name="bases">receives the builds of the services that the contexts refer to</param>
    private static List<string> Contexts(
        Section build, Stack stack, ImmutableArray<Section> dependents, List<PlannedBuild> bases)
    {
        List<string> flags = [];
        foreach (var (name, value) in build.Pairs(ContextsKey))
        {
            if (!value.Text.StartsWith(ServicePrefix, StringComparison.Ordinal))
            {
                flags.Add($"--build-context={name}={PathOf(value.Text, value.Location, stack)}");
                continue;
            }
            var key = value.Text[ServicePrefix.Length..];
            var other = stack.Services.Enabled.GetValueOrDefault(key) ?? stack.Services.Disabled.GetValueOrDefault(key);
            if (other is null || !other.Has(Key))
                build.Error(ContextsKey, $"{Excerpt.Of(key)} is not a service with a build section", value.Location);
            else if (dependents.Contains(other))
                build.Error(ContextsKey, $"the build of service {key} depends on itself", value.Location);
            else if (BuildOf(other, ServiceContainer.Image(key, other, stack)) is { } planned)
            {
                bases.Add(planned);
                flags.Add($"--build-context={name}=docker-image://{planned.Image}");
            }
        }
        return flags;

        PlannedBuild? BuildOf(Section service, string? image) =>
            stack.BuiltImages.GetValueOrDefault(image ?? "") ?? Plan(service, image, stack, dependents);
    }

    private static IEnumerable<string> Options(Section build, string context, string? platform, Stack stack)
    {
        if (build.Text("dockerfile") is { } file)
            yield return $"--file={(IsRemote(context) ? file : Path.Combine(context, file))}";
        if (build.Text(InlineKey) is not null)
        {
            if (build.Text("dockerfile") is not null)
                build.Error(InlineKey, "cannot be combined with dockerfile: remove one of them");
            yield return "--file=-";
        }
        foreach (var (name, value) in build.Pairs("args"))
            if ((value.IsNull ? stack.Project.Inherit(build, name, value.Location) : value.Text) is { } text)
                yield return $"--build-arg={name}={text}";
        foreach (var (name, value) in build.Pairs("labels"))
            yield return $"--label={name}={(value.IsNull ? "" : value.Text)}";
        foreach (var key in (string[])["target", "network", "shm_size"])
            if (build.Text(key) is { } text)
                yield return $"--{key.Replace('_', '-')}={text}";
        foreach (var key in (string[])["no_cache", "pull"])
            if (build.Flag(key) == true)
                yield return $"--{key.Replace('_', '-')}";
        (string Key, string Flag)[] lists =
            [("cache_from", "cache-from"), ("cache_to", "cache-to"), ("ssh", "ssh"), ("tags", "tag")];
        foreach (var (key, flag) in lists)
            foreach (var text in build.List(key) ?? [])
                yield return $"--{flag}={text}";
        foreach (var host in build.Find("extra_hosts") is { } hosts ? ShortForms.Hosts(hosts).Items : [])
            if (host is YamlText line)
                yield return $"--add-host={line.Text.Replace('=', ':')}";
            else
                build.Error("extra_hosts", "expected NAME:ADDRESS", host.Location);
        var platforms = build.List("platforms") ?? [];
        if (platforms.Count > 1)
            build.Error("platforms", "a pushed image has one platform: use a registry for multi-platform images");
        if ((platforms is [var only] ? only : platform) is { } chosen)
            yield return $"--platform={chosen}";
        // A pushed image has no attestations, which is what provenance: false and sbom: false ask for.
        foreach (var key in Unsupported.Where(key => build.Find(key) is not (null or YamlText { Text: "false" })))
            build.Error(key, "not supported: build the image with docker, and send it with swarmnet image push");
    }
}
