using System.Globalization;
using System.Runtime.CompilerServices;
using Orchestrator.Client.Convergence;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>
/// Golden tests in Testdata/cli. Each poll is a state of the service with its verdict, and the expected output follows <c>----</c>.
/// Regenerate with <c>dotnet test … -- 'TestRunParameters.Parameter(name="rewrite",value="1")'</c>, then review.
/// </summary>
[TestFixture]
public sealed class StoryTests
{
    private static readonly DateTimeOffset Start = new(2026, 11, 20, 18, 0, 0, TimeSpan.Zero);

    private static IEnumerable<string> Stories() => Directory
        .EnumerateFiles(Path.Combine(TestContext.CurrentContext.TestDirectory, "Testdata", "cli"), "*.txt")
        .Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal);

    [TestCaseSource(nameof(Stories))]
    public void Progress_output_matches_the_golden_file(string name)
    {
        var path = Path.Combine(TestContext.CurrentContext.TestDirectory, "Testdata", "cli", name + ".txt");
        var parts = File.ReadAllText(path).Split("----\n");
        var actual = Play(parts[0].Split('\n', StringSplitOptions.RemoveEmptyEntries));
        if (TestContext.Parameters.Exists("rewrite"))
            File.WriteAllText(Path.Combine(SourceDirectory(), name + ".txt"), $"{parts[0]}----\n{actual}");
        else
            Assert.That(actual, Is.EqualTo(parts[1]), actual);
    }

    private static string SourceDirectory([CallerFilePath] string path = "") =>
        Path.Combine(Path.GetDirectoryName(path)!, "..", "..", "Testdata", "cli");

    private static string Play(string[] script)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var head = ShellWords.Split(script[0]); // service NAME KIND WANTED plain|terminal
        var service = new ServiceSnapshot(head[1], Enum.Parse<ServiceKind>(head[2], ignoreCase: true), int.Parse(head[3], CultureInfo.InvariantCulture));
        var printer = head[4] == "plain"
            ? new ProgressPrinter(output, LineStyle.Plain, redraw: false)
            : new ProgressPrinter(output, new LineStyle(true, false, 20, 60), redraw: true);
        RolloutState? verdict = null;
        foreach (var poll in Polls(script))
        {
            var seen = Read(service, poll);
            var progress = ProgressEvaluator.Evaluate(seen);
            var words = ShellWords.Split(poll[0]); // poll VERDICT [MESSAGE]
            verdict = new(Enum.Parse<RolloutPhase>(words[1]), words.ElementAtOrDefault(2) ?? "");
            printer.Show(seen, progress, verdict);
        }
        output.WriteLine($"=> {verdict!.Kind} {verdict.Message}".TrimEnd());
        return output.ToString().Replace("\e", "<ESC>", StringComparison.Ordinal);
    }

    private static IEnumerable<List<string>> Polls(string[] script)
    {
        List<string>? poll = null;
        foreach (var line in script.Skip(1))
        {
            if (!line.StartsWith("poll", StringComparison.Ordinal))
            {
                poll!.Add(line.Trim());
                continue;
            }
            if (poll is not null)
                yield return poll;
            poll = [line];
        }
        yield return poll!;
    }

    private static ServiceSnapshot Read(ServiceSnapshot service, List<string> poll)
    {
        var (tasks, former) = (new List<ObservedTask>(), new List<ObservedTask>());
        var nodes = ImmutableDictionary.CreateBuilder<string, string>();
        foreach (var words in poll.Skip(1).Select(ShellWords.Split))
        {
            switch (words[0])
            {
                case "node":
                    nodes[words[1]] = words[2];
                    break;
                case "update":
                    service = service with { UpdateState = words[1], UpdateMessage = words[2] };
                    break;
                default: // task SLOT NODE STATE DESIRED [REASON]; "former" marks a task of an earlier spec
                    (words[0] == "former" ? former : tasks).Add(new ObservedTask(int.Parse(words[1], CultureInfo.InvariantCulture), words[2] == "-" ? "" : words[2], words[3], words[4])
                    {
                        Reason = words.Count > 5 ? words[5] : "",
                        CreatedAt = Start + TimeSpan.FromSeconds(tasks.Count),
                    });
                    break;
            }
        }
        return service with { Tasks = tasks, Outdated = former, Nodes = nodes.ToImmutable() };
    }
}
