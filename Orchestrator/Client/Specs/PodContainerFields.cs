using System.CommandLine;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>
/// The value of <c>--sidecar</c> or <c>--init-container</c>. Besides its own keys, it takes the flags of
/// <c>service create</c> that concern one container, without their dashes.
/// </summary>
/// <param name="Before">the container that it starts before; null for the default position</param>
/// <param name="Flags">its settings, parsed as a separate command line that never contacts the daemon</param>
internal sealed record PodContainerFields(string Name, string? Before, Invocation Flags)
{
    private static readonly ImmutableArray<string> OwnKeys = ["name", "image", "args", "before", "scratch"];

    private static IEnumerable<string> ContainerKeys => ContainerFlags.Options().Concat(HealthFlags.Options())
        .Select(option => option.Name).Where(flag => flag != "--hostname")
        .Concat(ServiceOptions.All.Where(opt => PerContainerOptions.Contains(opt.Label)).Select(opt => opt.Flag))
        .Select(flag => flag[2..])
        .Union(
        [
            "env", "env-file", "mount", "secret", "config", "group", "ulimit", "security-opt", "container-label",
            "limit-cpu", "limit-memory", "limit-pids", "reserve-cpu", "reserve-memory",
        ]);

    public static PodContainerFields Parse(Invocation cli, string text)
    {
        // The fields become the flags of a command that never runs: "env=A=1" is parsed as "--env=A=1".
        var command = new CliCommand("service create", "", (_, _) => Task.FromResult(ExitCode.Ok))
        {
            Flags = SpecBuilder.CreateOptions(),
        };
        var (values, flags) = (new Dictionary<string, string>(StringComparer.Ordinal), new List<string>());
        foreach (var (key, value) in CsvFields.ParsePairs(text))
            if (key == "scratch")
                flags.Add($"--mount={ScratchMount(CsvFields.Required(key, value))}");
            else if (!OwnKeys.Contains(key))
                flags.Add(FlagOf(command, key, value));
            else if (!values.TryAdd(key, CsvFields.Required(key, value)))
                throw new FormatException($"{key} is given twice");
        if (!values.TryGetValue("name", out var name) || !values.TryGetValue("image", out var image))
            throw new FormatException("name and image are required, as in name=log,image=busybox");
        var words = new ArgumentNormalizer(command, command.Path, stopAtFirstArgument: false)
            .Read([.. flags, "--", image, .. ShellWords.SplitPosix(values.GetValueOrDefault("args", ""))]);
        var parsed = command.Parse(words.Tokens, new ParserConfiguration { ResponseFileTokenReplacer = null });
        return parsed.Errors is [var error, ..]
            ? throw new FormatException(error.Message)
            : new(name, values.GetValueOrDefault("before"), new Invocation(command, parsed, cli.Context, cli.Globals));
    }

    /// <param name="cli">looks up the secrets and configs</param>
    public async Task<PodContainerDto> BuildAsync(Invocation cli, string kind, CancellationToken ct)
    {
        var spec = SpecBuilder.Create(Flags);
        await FileFlags.AddAsync(cli, Flags, "", spec.Container(), ct);
        return new PodContainerDto
        {
            Name = Name, Kind = kind, ContainerSpec = spec.Container(), Resources = spec.Task().Resources,
            Options = spec.Labels,
        };
    }

    private static string FlagOf(CliCommand command, string key, string? value)
    {
        var option = command.Options.FirstOrDefault(option => option.Name == $"--{key}");
        if (option is null)
            throw new FormatException($"unknown key \"{key}\": "
                + (Suggestions.DidYouMean(key, OwnKeys.Concat(ContainerKeys))
                    ?? "put a field that contains commas in double quotes, as in \"mount=src=data,dst=/data\""));
        if (!ContainerKeys.Contains(key))
            throw new FormatException($"{key} applies to the whole task: use --{key}");
        return option.ValueType == typeof(bool)
            ? $"--{key}={CsvFields.ParseBool(key, value)}"
            : $"--{key}={value ?? CsvFields.Required(key, value)}";
    }

    private static string ScratchMount(string text) => text.Split(':') is [var source, var target, .. var rest]
        && rest is ([] or ["ro"]) && !text.Contains(',', StringComparison.Ordinal)
            ? $"type=scratch,source={source},target={target},readonly={rest is ["ro"]}"
            : throw new FormatException($"scratch={text}: expected NAME:PATH or NAME:PATH:ro");
}
