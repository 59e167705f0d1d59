using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class PauseProgramTests
{
    /// <summary>The ELF header and two program headers.</summary>
    private const int CodeOffset = 64 + (2 * 56);

    [TestCase(Architecture.X64, "pause-amd64.s", "x86_64-linux-gnu")]
    [TestCase(Architecture.Arm64, "pause-arm64.s", "aarch64-linux-gnu")]
    public async Task The_machine_code_matches_its_source(Architecture architecture, string name, string target)
    {
        if (!File.Exists($"/usr/bin/{target}-as"))
            Assert.Ignore($"needs the package binutils-{target.Replace('_', '-')}");
        var product = Path.Combine(SourceTree.RootDirectory, "Orchestrator");
        var source = Directory.GetFiles(product, name, SearchOption.AllDirectories).Single();
        using var folder = new TemporaryDirectory();

        await RunAsync($"{target}-as", "-o", folder.Child("pause.o"), source);
        await RunAsync($"{target}-objcopy", "-Obinary", "-j.text", folder.Child("pause.o"), folder.Child("code"));

        var code = await File.ReadAllBytesAsync(folder.Child("code"));
        Assert.That(PauseProgram.For(architecture)![CodeOffset..], Is.EqualTo(code), Convert.ToHexStringLower(code));
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        using var child = ChildProcess.Start(ChildProcess.Piped(program, arguments));
        var result = await child.CaptureAsync("", TimeSpan.FromMinutes(1), TimeProvider.System, default);
        Assert.That(result?.ExitCode, Is.Zero, $"{program}: {result?.Errors}");
    }
}
