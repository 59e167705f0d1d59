using System.CommandLine;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

internal static class ComposeFiles
{
    public const string Profiles = "--profile";
    public const string EnvironmentFiles = "--env-file";
    public const string Files = "--compose-file";

    private static readonly string[] DefaultNames =
        ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];

    public static Option FileFlag => Flag.List(
        Files, "Compose file, Kubernetes manifest, folder of manifests, or - for standard input; later Compose files "
            + $"override earlier ones (default {DefaultNames[0]} or another standard name)", "file", "-c");

    public static Option ProfileFlag => Flag.List(
        Profiles, "Enable the services of a Compose profile; '*' enables all profiles", "profile");

    public static Option EnvironmentFlag => Flag.List(
        EnvironmentFiles, "File with the variables of the Compose files, instead of .env", "file");

    public static InputFiles Of(Invocation cli)
    {
        var files = new InputFiles(cli.Context, cli.List(Files));
        return cli.List(EnvironmentFiles).Count > 0 && ManifestFiles.AreManifests(files)
            ? throw CliException.Usage($"{EnvironmentFiles} applies only to Compose files, not to manifests")
            : files;
    }

    /// <summary>Prints the warnings that the hint does not take, and throws all errors in one exception.</summary>
    public static StackPlan Plan(Invocation cli, InputFiles files, string stack, bool builds, ComposeHint hint)
    {
        var input = InputOf(cli, files, stack) with { Profiles = [.. cli.List(Profiles)], Builds = builds };
        var plan = Read(cli, () => StackPlanner.Plan(input), areManifests: false);
        hint.IsEnabled = plan.Semantics == Semantics.Unstated;
        Warn(cli, hint.Take(plan.Warnings).Where(warning => // a promotion replaces the builds
            !(cli.IsGiven(StackDeploy.ImagesFrom) && warning.Subject.EndsWith(".build", StringComparison.Ordinal))));
        return plan;
    }

    /// <returns>empty if a flag or <c>COMPOSE_FILE</c> has chosen the files</returns>
    public static List<SkippedOverride> SkippedOverrides(Invocation cli, InputFiles files) =>
        files.Named.Count == 0 && Array.Find(DefaultNames, name => IsPresent(files, name)) is { } main
        && OverridesOf(files, main).ToList() is [_, ..] skipped
        && StackPlanner.FilesOfVariable(NamedInput(cli, files, stack: "")).Length == 0 ? skipped : [];

    /// <inheritdoc cref="StackPlanner.Merge"/>
    public static string Merge(Invocation cli, InputFiles files, bool keepsVariables) =>
        Read(cli, () => StackPlanner.Merge(InputOf(cli, files, stack: ""), keepsVariables, all => Warn(cli, all)),
            areManifests: false);

    public static void Warn(Invocation cli, IEnumerable<ComposeProblem> warnings)
    {
        foreach (var line in WarningReport.Lines(warnings))
            cli.Error.WriteLine(line);
    }

    public static CliException ErrorOf(IReadOnlyCollection<ComposeProblem> errors, bool areManifests = false) =>
        CliException.Usage(
            $"{DecisionText.Count(errors.Count, "error")} in the {(areManifests ? "manifests" : "Compose files")}, "
                + "so nothing was sent",
            string.Join('\n', errors));

    public static T Read<T>(Invocation cli, Func<T> read, bool areManifests)
    {
        try
        {
            return read();
        }
        catch (ComposeException e)
        {
            Warn(cli, e.Problems.Where(problem => !problem.IsError));
            throw ErrorOf([.. e.Problems.Where(problem => problem.IsError)], areManifests);
        }
    }

    private static ComposeInput InputOf(Invocation cli, InputFiles files, string stack)
    {
        var input = NamedInput(cli, files, stack);
        return input.Files.IsEmpty ? WithDefaultFiles(files, input) : input;
    }

    private static ComposeInput NamedInput(Invocation cli, InputFiles files, string stack) =>
        files.ToInput(stack, files.Named) with { EnvironmentFiles = [.. cli.List(EnvironmentFiles)] };

    /// <summary>Beside a standard name, COMPOSE_FILE may name the files for development or those for production. Only
    /// an env file that the command names shows that it is meant for this deployment.</summary>
    private static ComposeInput WithDefaultFiles(InputFiles files, ComposeInput input)
    {
        var selected = StackPlanner.FilesOfVariable(input);
        if (selected.Length == 0)
            return input with { Files = [FindDefault(files)] };
        if (Array.Find(DefaultNames, name => IsPresent(files, name)) is not { } standard
            || IsFromEnvironmentFlag(input, selected))
            return input with { Files = [.. selected], IsSelectedByVariable = true };
        return Array.TrueForAll(selected, name => HaveSameEffect(files, name, standard))
            ? input with { Files = [standard] }
            : throw CliException.Usage(
                $"{StackPlanner.FileVariable} selects other files than {standard}, so nothing was read", null,
                $"To follow it, add -c {string.Join(" -c ", selected)}. To read only {standard}, add -c {standard}");
    }

    /// <summary>The environment takes precedence over env files, so it must not select other files.</summary>
    private static bool IsFromEnvironmentFlag(ComposeInput input, string[] selected) =>
        !input.EnvironmentFiles.IsEmpty && selected.SequenceEqual(StackPlanner.FilesOfVariable(
            input with { Variable = name => name == StackPlanner.FileVariable ? null : input.Variable(name) }));

    /// <summary>The same file, or a link or copy in the same folder.</summary>
    private static bool HaveSameEffect(InputFiles files, string name, string other)
    {
        var (path, otherPath) = (files.FullPath(name), files.FullPath(other));
        return path == otherPath || (Path.GetDirectoryName(path) == Path.GetDirectoryName(otherPath)
            && FileErrors.OrElse(
                () => files.Read(path) is { } content && content.AsSpan().SequenceEqual(files.Read(otherPath)),
                fallback: false));
    }

    private static string FindDefault(InputFiles files)
    {
        var found = Array.Find(DefaultNames, name => IsPresent(files, name))
            ?? throw CliException.Usage(
                "no Compose file found", $"in {files.Context.Folder}: {string.Join(", ", DefaultNames)}",
                $"Specify a file with {Files} FILE, or - for standard input");
        if (found == DefaultNames[2] && IsPresent(files, DefaultNames[3]))
            files.Context.Error.WriteLine($"{found}: warning: this file is read, although Docker Compose would read "
                + $"{DefaultNames[3]}. Select one with -c");
        foreach (var skipped in OverridesOf(files, found))
            files.Context.Error.WriteLine(skipped.Warning(files.Context));
        return found;
    }

    private static IEnumerable<SkippedOverride> OverridesOf(InputFiles files, string main) =>
        DefaultNames.Select(name => name.Replace(".", ".override.", StringComparison.Ordinal))
            .Where(name => IsPresent(files, name)).Select(name => new SkippedOverride(main, name));

    /// <summary>An unreadable file counts as existing. The error is reported when the file is loaded.</summary>
    private static bool IsPresent(InputFiles files, string name) =>
        FileErrors.OrElse(() => files.Read(files.FullPath(name)) is not null, fallback: true);
}
