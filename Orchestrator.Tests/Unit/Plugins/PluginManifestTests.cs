using System.Text;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class PluginManifestTests
{
    private const string Program = "#!/bin/sh\n";

    private static readonly string Valid = PluginFolder.Manifest("demo");

    [TestCase("utf-8")]
    [TestCase("utf-16")]
    [TestCase("utf-16BE")]
    public void A_manifest_from_a_Windows_editor_is_read(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        var manifest = PluginManifestReader.Read([.. encoding.Preamble, .. encoding.GetBytes(Valid.ReplaceLineEndings("\r\n"))]);
        Assert.That((manifest.Name, manifest.Version, manifest.Points), Is.EqualTo(("demo", "1.0", ExtensionPoints.Admission)));
        Assert.That(manifest.Settings, Is.EqualTo(new[]
        {
            new PluginSetting { Name = "mode", Default = "normal" }, new PluginSetting { Name = "token", Secret = true },
        }));
    }

    [TestCase("\"protocol\": 1", "\"protocol\": 2, \"future\": 1", "supports protocol 1, not 2")]
    [TestCase("\"protocol\": 1", "\"protocol\": \"1\"", "protocol: expected the number 1")]
    [TestCase("\"demo\"", "\"../demo\"", "name: use up to 40")]
    [TestCase("\"1.0\"", "1.0", "version: expected a string")]
    [TestCase("\"1.0\"", "\"1\\u001b\"", "version: expected one line")]
    [TestCase("\"1.0\"", "\"\\ud800\"", "not valid JSON")]
    [TestCase("\"1.0\"", "\"1\", \"version\": \"2\"", "not valid JSON")]
    [TestCase("\"admission\"", "\"sink\"", "unknown value \"sink\": use admission, secrets, events")]
    [TestCase("[\"run\"]", "[]", "command: expected a list")]
    [TestCase("\"run\"", "\"/bin/sh\"", "within the plugin's folder")]
    [TestCase("\"run\"", "\"a/../../b\"", "within the plugin's folder")]
    [TestCase("\"secret\"", "\"secrte\"", "unknown field \"settings[1].secrte\"")]
    [TestCase("true", "\"yes\"", "settings[1].secret: expected true or false")]
    [TestCase("true", "true, \"default\": \"x\"", "cannot have a default")]
    [TestCase("\"token\"", "\"mode\"", "\"mode\" is declared twice")]
    [TestCase("\"token\"", "\"a=b\"", "settings[1].name")]
    public void An_invalid_manifest_names_its_fault(string valid, string invalid, string error) => Assert.That(
        () => PluginManifestReader.Read(Encoding.UTF8.GetBytes(Valid.Replace(valid, invalid, StringComparison.Ordinal))),
        Throws.TypeOf<FormatException>().With.Message.Contains(error));

    [Test]
    public void A_damaged_manifest_is_refused_or_valid()
    {
        var random = new Random(1);
        string[] parts = ["null", "[]", "{}", "\"\"", "1e99", "\\", "\"", ",", "\u00e9", ""];
        var refused = 0;
        for (var round = 0; round < 1000; round++)
        {
            var at = random.Next(Valid.Length);
            var text = Valid[..at] + parts[random.Next(parts.Length)] + Valid[Math.Min(Valid.Length, at + random.Next(12))..];
            try
            {
                var manifest = PluginManifestReader.Read(Encoding.UTF8.GetBytes(text));
                Assert.That(PluginTerms.IsName(manifest.Name) && manifest.Command[0].Length > 0, text);
            }
            catch (FormatException)
            {
                refused++;
            }
        }
        Assert.That(refused, Is.InRange(500, 999));
    }

    [TestCase("")]
    [TestCase("demo")]
    [TestCase("demo/plugin.json")]
    [TestCase("demo/run")]
    [TestCase("demo/lib/module.py")]
    [TestCase(".shared")]
    [TestCase(".shared/linked.py")]
    public void A_file_that_others_can_write_or_replace_is_refused(string file)
    {
        using var plugins = new PluginFolder();
        var folder = plugins.Install("demo", program: Program);
        foreach (var path in (string[])["demo/lib/module.py", ".shared/linked.py"])
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(plugins.Root, path))!, PluginFolder.Private);
            File.WriteAllText(Path.Combine(plugins.Root, path), "");
            File.SetUnixFileMode(Path.Combine(plugins.Root, path), PluginFolder.Private);
        }
        File.CreateSymbolicLink(Path.Combine(folder, "link.py"), "../.shared/linked.py");
        File.CreateSymbolicLink(Path.Combine(folder, "self"), ".");
        var directory = new PluginDirectory(plugins.Root);
        Assert.That(directory.Inspect("demo").Error, Is.Empty);

        File.SetUnixFileMode(Path.Combine(plugins.Root, file), PluginFolder.Private | UnixFileMode.GroupWrite);
        Assert.That(directory.Inspect("demo").Error, Does.StartWith($"{Path.Combine(plugins.Root, file)} is writable"));
    }

    [Test]
    public async Task A_file_of_another_user_is_refused()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        using var plugins = new PluginFolder();
        (await Tests.Support.Harness.Programs.RunAsync("chown", "4321", Path.Combine(plugins.Install("demo", program: Program), "run"))).Succeeded();
        Assert.That(new PluginDirectory(plugins.Root).Inspect("demo").Error, Does.Contain("run belongs to user 4321"));
    }

    [TestCase("other", Program, "differs from the folder's name")]
    [TestCase("demo", "#!/bin/sh\r\n", "Windows line endings")]
    [TestCase("demo", "\ufeff#!/bin/sh\n", "byte order mark")]
    public void A_plugin_that_could_not_start_is_invalid(string name, string program, string error)
    {
        using var plugins = new PluginFolder();
        plugins.Install("demo", PluginFolder.Manifest(name), program);
        var report = new PluginDirectory(plugins.Root).Inspect("demo");
        Assert.That(report.Phase, Is.EqualTo(PluginPhase.Invalid));
        Assert.That(report.Error, Does.Contain(error));
    }
}
