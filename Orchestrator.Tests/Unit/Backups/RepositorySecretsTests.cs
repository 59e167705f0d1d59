using System.Text;
using Orchestrator.Control.Backups;
using Orchestrator.Tests.Support.Certificates;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A repository opens only while its stored secret decodes to the same password.</summary>
public sealed class RepositorySecretsTests
{
    [Test]
    public void A_byte_order_mark_and_CRLF_are_not_part_of_the_password([Values("utf-8", "utf-16", "utf-16BE")] string name)
    {
        var encoding = Encoding.GetEncoding(name);
        Assert.That(PasswordOf([.. encoding.Preamble, .. encoding.GetBytes("Grüße\uFFFD\r\n")]), Is.EqualTo("Grüße\uFFFD"));
    }

    [Test]
    public void A_password_in_another_encoding_is_refused([Values] bool hasMark) => Assert.That(
        () => PasswordOf([.. hasMark ? Encoding.UTF8.Preamble : [], .. Encoding.Latin1.GetBytes("Grüße")]),
        Throws.TypeOf<StorageException>().With.Message.Contains("secret restic must hold one line of UTF-8 text"));

    private static string PasswordOf(byte[] data)
    {
        var plane = CertificatePlane.Create();
        plane.PutSecret("restic", data);
        return RepositorySecrets.Resolve(plane.State, "", new BackupRepository { Location = "/backups", PasswordSecret = "restic" }).Password;
    }
}
