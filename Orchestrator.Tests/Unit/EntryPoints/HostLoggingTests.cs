using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.EntryPoints;

namespace Orchestrator.Tests.Unit.EntryPoints;

[NonParallelizable] // replaces standard error
public sealed class HostLoggingTests
{
    [Test]
    public void A_JSON_line_has_a_timestamp()
    {
        using var directory = new TemporaryDirectory();
        var flags = new Dictionary<string, string[]> { ["log-format"] = ["json"] };
        var file = OptionSources.ReadFile(directory.Child("absent.json"), DaemonOptions.Names);
        var options = DaemonOptions.From(new OptionSources(flags, _ => null, file), "machine");
        using var written = new StringWriter();
        var original = Console.Error;
        Console.SetError(written);
        try
        {
            using var logging = HostLogging.Create(options, new LogLevels("info"));
            logging.CreateLogger("Orchestrator.Api").Log(LogLevel.Error, default, "text", null, (text, _) => text);
        }
        finally
        {
            Console.SetError(original);
        }
        Assert.That((string?)JsonNode.Parse(written.ToString())!["Timestamp"], Does.Match(@"^[\d-]{10}T[\d:.]{12}Z$"));
    }
}
