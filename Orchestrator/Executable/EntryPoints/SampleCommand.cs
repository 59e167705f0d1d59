using System.CommandLine;
using Orchestrator.Client.CommandLine;

namespace Orchestrator.Executable.EntryPoints;

internal static class SampleCommand
{
    public static Command Create()
    {
        var port = Flag.Text("--port", "Port to listen on; 0 picks a free port (default: $PORT, or 8080)", "port");
        var web = new Command("web", "Respond to HTTP requests with the name of this task") { port };
        web.SetAction((parsed, _) => SampleWeb.RunAsync(parsed.GetValue(port), Console.Out));
        return new Command("sample", "Run a sample workload for trying out a cluster") { web };
    }
}
