using System.Text;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>The applications in <c>kubernetes</c> of the folder that <c>SWARMNET_TEST_FILES</c> names.</summary>
public sealed class PublicManifestTests
{
    private static string? Folder => Environment.GetEnvironmentVariable("SWARMNET_TEST_FILES") is { Length: > 0 } files
        ? Path.Combine(files, "kubernetes") : null;

    private static IEnumerable<string> Sets => Folder is { } folder
        ? Directory.EnumerateDirectories(folder).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)
        : [""];

    [TestCaseSource(nameof(Sets))]
    public void The_plan_depends_on_neither_order_nor_encoding_nor_storage(string name)
    {
        if (Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        var files = Directory.GetFiles(Path.Join(Folder, name)).Order(StringComparer.Ordinal)
            .Select(path => Translated.FileOf(Path.GetFileName(path), File.ReadAllBytes(path))).ToArray();
        var result = Translated.Of(files);
        TestContext.Out.WriteLine(string.Join('\n', result.Problems));

        Assert.That(files.Select(file => ManifestReader.IsManifest(file.Content)), Has.All.True);
        if (result.Plan is null)
        {
            Assert.That(result.Errors, Has.All.Contains("the Gateway API is not supported"));
            return;
        }
        Assert.That(result.Warnings, Has.None.Contains("has no effect here"));
        Assert.That(result.CheckWithApi, Throws.Nothing);
        var windows = files.Reverse().Select(file => file with
        {
            Content = [.. Encoding.Unicode.Preamble,
                .. Encoding.Unicode.GetBytes(Encoding.UTF8.GetString(file.Content).ReplaceLineEndings("\r\n"))],
        });
        Assert.That(Translated.Of(windows).Requests(), Is.EqualTo(result.Requests()));
        var stored = ManifestReader.Read(files)
            .Select(manifest => Translated.FileOf(manifest.Name, Encoding.UTF8.GetBytes(manifest.ToStoredText())));
        Assert.That(Translated.Of(stored).Requests(), Is.EqualTo(result.Requests()));
    }
}
