using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Extends <see cref="CommandIsolationTests"/> to the primitives that reach the host's files, ports and terminal.</summary>
[Category("Slow")]
public sealed class TaskAccessIsolationTests
{
    [Test]
    public void Only_commands_that_require_their_own_process_use_the_host_directly()
    {
        // CliContext is the adapter, and CommandIsolationTests covers who may enable it.
        var users = SourceTree.Product.Where(file => file.IsIn("Client") && Path.GetFileName(file.Path) != "CliContext.cs" && Regex.IsMatch(
            file.Text, @"\b(Archive(Packer|Unpacker)|FileCalls|PortableFiles|LocalTerminal|PortListener|SignalQueue|new DescriptorStream)\b")).ToList();
        Assert.That(users, Is.Not.Empty);
        Assert.That(
            users.Where(file => !file.Text.Contains("TaskAccessCommands.InOwnProcess(RunAsync)", StringComparison.Ordinal))
                .Select(file => file.Path),
            Is.Empty);
    }
}
