using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Tests.Unit.Primitives;

/// <summary>The client runs git and docker in a project's folder, whose files may be anyone's.</summary>
[NonParallelizable] // changes the working directory
[CancelAfter(60_000)]
public sealed class ProgramLookupTests
{
    [Test]
    public async Task A_program_in_the_working_directory_runs_only_by_its_path(CancellationToken ct)
    {
        using var project = new TemporaryDirectory();
        foreach (var name in (string[])["echo", "only-here"])
            File.CreateSymbolicLink(project.Child(name), "/bin/uname");
        var before = Environment.CurrentDirectory;
        Environment.CurrentDirectory = project.Path;
        try
        {
            Assert.That(await OutputAsync("echo"), Is.EqualTo("\n"));
            Assert.That(await OutputAsync("./echo"), Is.EqualTo("Linux\n"));
            Assert.That(() => ChildProcess.Start(ChildProcess.Piped("only-here", [])), Throws.TypeOf<Win32Exception>());
        }
        finally
        {
            Environment.CurrentDirectory = before;
        }

        async Task<string> OutputAsync(string program)
        {
            using var child = ChildProcess.Start(ChildProcess.Piped(program, []));
            return await child.Output.ReadToEndAsync(ct);
        }
    }
}
