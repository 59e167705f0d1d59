using System.CommandLine;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Specs;

/// <summary>--secret and --config: files that the tasks of a service get.</summary>
internal static class FileFlags
{
    private const string Forms = "my_file, or source=my_file,target=NAME,mode=0440; follow=false pins the current "
        + "version;\nsource=my_file,env=NAME sets an environment variable instead";

    public static IEnumerable<Option> CreateOptions =>
    [
        Flag.List("--secret", $"Secret to mount in /run/secrets: {Forms}", "secret"),
        Flag.List("--config", $"Config to mount in /: {Forms}", "config"),
    ];

    public static IEnumerable<Option> UpdateOptions =>
    [
        Flag.List("--secret-add", $"Add or replace a secret: {Forms}", "secret"),
        Flag.List("--secret-rm", "Remove a secret by its name, or one variable by env=NAME", "secret"),
        Flag.List("--config-add", $"Add or replace a config: {Forms}", "config"),
        Flag.List("--config-rm", "Remove a config by its name, or one variable by env=NAME", "config"),
    ];

    public static async Task UpdateAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var container = spec.Container();
        container.Secrets = Without(cli, "--secret-rm", container.Secrets);
        container.Configs = Without(cli, "--config-rm", container.Configs);
        await AddAsync(cli, cli, "-add", container, ct);
    }

    private static IReadOnlyList<T>? Without<T>(Invocation cli, string flag, IReadOnlyList<T>? files)
        where T : INamedFile
    {
        var names = cli.List(flag);
        ListFlag.WarnIfMissing(cli, flag, names.Where(name => files?.Any(file => Matches(name, file)) != true));
        return names.Count == 0 || files is null
            ? files
            : [.. files.Where(file => !names.Any(name => Matches(name, file)))];
    }

    private static bool Matches(string text, INamedFile file) => text.Split('=', 2) is ["env", var variable]
        ? file.File?.Name == PodNames.VariableTarget + variable
        : file.Name == text;

    /// <param name="flags">provides the flag values; <paramref name="cli"/> provides the API client</param>
    public static async Task AddAsync(
        Invocation cli, Invocation flags, string suffix, ContainerSpecDto container, CancellationToken ct)
    {
        var secrets = flags.ParseEach($"--secret{suffix}", FileSyntax.Parse<SecretReferenceDto>);
        var configs = flags.ParseEach($"--config{suffix}", FileSyntax.Parse<ConfigReferenceDto>);
        string[] missing =
        [
            .. await FindAsync(cli, SecretOrConfigClient.Secret, secrets, ct),
            .. await FindAsync(cli, SecretOrConfigClient.Config, configs, ct),
        ];
        if (missing.Length > 0)
            throw new CliException(
                ExitCode.NotFound, $"not found: {string.Join(", ", missing)}", $"at {cli.Address}",
                $"List them: swarmnet {missing[0].Split(' ')[0]} ls");
        container.Secrets = With(container.Secrets, secrets);
        container.Configs = With(container.Configs, configs);
    }

    /// <summary>Looks up and sets the ID of each reference.</summary>
    /// <returns>the missing objects, such as <c>secret db_password</c></returns>
    private static async Task<IEnumerable<string>> FindAsync(
        Invocation cli, ArgumentKind kind, IReadOnlyList<INamedFile> files, CancellationToken ct)
    {
        if (files.Count == 0)
            return [];
        var filters = FilterSyntax.ToJson([.. files.Select(file => KeyValuePair.Create("names", file.Name!))]);
        var ids = (await cli.Api.ListFilesAsync(kind, filters, ct))
            .ToDictionary(file => file.Spec.Name ?? "", file => file.Id, StringComparer.Ordinal);
        foreach (var file in files)
            file.Id = ids.GetValueOrDefault(file.Name!);
        return files.Where(file => file.Id is null).Select(file => $"{kind.Name} {file.Name}").Distinct();
    }

    /// <summary>Replaces a file with the same target in place, because reordering would replace the tasks.</summary>
    private static IReadOnlyList<T>? With<T>(IReadOnlyList<T>? files, IReadOnlyList<T> added) where T : INamedFile
    {
        if (added.Count == 0)
            return files;
        var all = (files ?? []).ToList();
        var known = all.Count;
        foreach (var file in added)
        {
            var at = all.FindIndex(0, known, old => old.File?.Name == file.File?.Name);
            if (at < 0)
                all.Add(file);
            else
                all[at] = file;
        }
        return all;
    }
}
