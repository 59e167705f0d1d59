namespace Orchestrator.Tests.Unit.Primitives;

public sealed class ScratchFileTests
{
    [TestCase(null, "/var/tmp"), TestCase("", "/var/tmp"), TestCase("/tmp", "/tmp")]
    public void A_large_file_is_on_a_disk_unless_the_user_chooses_a_directory(string? chosen, string expected)
    {
        using var file = ScratchFile.CreateLarge(chosen);
        Assert.That((Path.GetDirectoryName(file.Name), File.Exists(file.Name)), Is.EqualTo((expected, false)));
    }
}
