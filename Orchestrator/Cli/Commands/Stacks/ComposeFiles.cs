using System.CommandLine;
using Orchestrator.Cli.Commands.Placements;
using Orchestrator.Compose;

namespace Orchestrator.Cli.Commands.Stacks;

/// <summary>Which Compose files a command reads, and how what is wrong with them is told.</summary>
internal static class ComposeFiles
{
    private const string Files = "--compose-file";
    private const string Profiles = "--profile";
    private const string Input = "-";

    /// <summary>Where none is named: the first of these that is there.</summary>
    private static readonly string[] Usual =
        ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];

    public static Option FileFlag => Flag.List(
        Files, "Compose file, or - for standard input; later files override earlier ones "
            + $"(default {Usual[0]} or another standard name)", "file", "-c");

    public static Option ProfileFlag => Flag.List(
        Profiles, "Enable the services of a Compose profile; '*' enables all profiles", "profile");

    /// <summary>Warnings are told, and all errors together thrown.</summary>
    public static StackPlan Plan(Invocation run, string stack, bool builds = false)
    {
        var plan = Read(run, () => StackPlanner.Plan(InputOf(run, stack, run.List(Profiles)) with { Builds = builds }));
        Tell(run, plan.Warnings);
        return plan;
    }

    /// <inheritdoc cref="StackPlanner.Merge"/>
    public static string Merge(Invocation run, bool variablesStay) =>
        Read(run, () => StackPlanner.Merge(InputOf(run, stack: "", profiles: []), variablesStay));

    public static void Tell(Invocation run, IEnumerable<ComposeProblem> warnings)
    {
        foreach (var warning in warnings)
            run.Error.WriteLine(warning);
    }

    public static CliException Refusal(int exitCode, IReadOnlyCollection<ComposeProblem> errors) => new(
        exitCode, $"{DecisionText.Count(errors.Count, "error")} in the Compose files, so nothing was sent",
        string.Join('\n', errors));

    private static T Read<T>(Invocation run, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (ComposeException e)
        {
            Tell(run, e.Problems.Where(problem => !problem.IsError));
            throw Refusal(ExitCode.Usage, [.. e.Problems.Where(problem => problem.IsError)]);
        }
    }

    private static ComposeInput InputOf(Invocation run, string stack, IReadOnlyList<string> profiles)
    {
        var context = run.Context;
        var named = run.List(Files);
        var piped = Path.GetFullPath(Input, context.Folder);
        var input = new Lazy<byte[]>(() => ReadInput(context));
        return new ComposeInput
        {
            Name = stack,
            Files = named.Count > 0 ? [.. named] : [FindUsual(context)],
            Profiles = [.. profiles],
            Folder = context.Folder,
            Home = context.Variable("HOME") ?? "/",
            Variable = context.Variable,
            ReadFile = path => path == piped && named.Contains(Input) ? input.Value : ReadFile(context, path),
        };
    }

    private static string FindUsual(CliContext context) =>
        Array.Find(Usual, name => IsThere(context, Path.Join(context.Folder, name)))
            ?? throw CliException.Usage(
                "no Compose file found", $"in {context.Folder}: {string.Join(", ", Usual)}",
                $"Specify a file with {Files} FILE, or - for standard input");

    /// <summary>Also when it cannot be read: why is told when it has to be.</summary>
    private static bool IsThere(CliContext context, string path)
    {
        try
        {
            return ReadFile(context, path) is not null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    private static byte[]? ReadFile(CliContext context, string path)
    {
        try
        {
            return context.ReadFile(path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private static byte[] ReadInput(CliContext context)
    {
        using var input = context.OpenInput();
        using var content = new MemoryStream();
        input.CopyTo(content);
        return content.ToArray();
    }
}
