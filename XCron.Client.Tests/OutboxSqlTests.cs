using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace XCron.Client.Tests;

/// <summary>No SQL Server runs here. Microsoft's parser reads its statements, which those of Java must equal.</summary>
internal sealed class OutboxSqlTests
{
    [Test]
    public async Task The_parser_of_SQL_Server_accepts_all_statements_and_the_table_of_the_guide()
    {
        var kept = await File.ReadAllLinesAsync(Path.Join(AppContext.BaseDirectory, "outbox-sqlserver.sql"));
        var guide = await File.ReadAllTextAsync(Path.Join(OutboxDatabase.Root, "docs", "guides", "outbox.md"));
        var table = guide.Split("```sql").Select(static block => block.Split("```")[0])
            .Single(static block => block.Contains("NVARCHAR"));

        Assert.That(StatementsOf(SqlDialect.SqlServer), Is.EqualTo(kept));
        Assert.That(kept.Select(Bound).Append(table).SelectMany(ErrorsIn), Is.Empty);
        Assert.That(StatementsOf(SqlDialect.Standard).Select(Bound).SelectMany(ErrorsIn), Is.Not.Empty);
    }

    [Test]
    public async Task The_statements_for_MySQL_are_those_that_Java_must_equal() => Assert.That(
        StatementsOf(SqlDialect.MySql),
        Is.EqualTo(await File.ReadAllLinesAsync(Path.Join(AppContext.BaseDirectory, "outbox-mysql.sql"))));

    [Test]
    public void No_statement_has_a_comment() => Assert.That(
        Enum.GetValues<SqlDialect>().SelectMany(StatementsOf), Has.None.Contains("/*").And.None.Contains("--"));

    [Test]
    public void SQL_Server_gets_few_texts_whatever_the_times_and_the_ids_are()
    {
        var texts = Enumerable.Range(1, 500).SelectMany(static count =>
        {
            var sql = new OutboxSql(SqlDialect.SqlServer, claim: count);
            List<long> ids = [.. Enumerable.Range(count, count).Select(static id => (long)id)];
            return (string[])
            [
                OutboxSql.Insert(count), sql.FindNew(count), sql.FindRefused(count), sql.Refuse([count], count),
                sql.Claim(ids, count), sql.ReadBack(ids), sql.Remove(ids), sql.PutBack(ids, count),
            ];
        });
        var (text, values) =
            OutboxSql.Bind(SqlDialect.SqlServer, new OutboxSql(SqlDialect.SqlServer, 7).Refuse([1, 2, 3], 9), ["why"]);

        Assert.That(texts.Select(Bound).Distinct().Count(), Is.EqualTo(4 + (4 * 10)));
        Assert.That(text, Does.EndWith("next_try = @p1 WHERE id IN (@p2,@p3,@p4,@p5) AND claim = @p6"));
        Assert.That(string.Join(' ', values), Is.EqualTo("why 9 1 2 3 3 7"));
    }

    private static string Bound(string sql) => OutboxSql.Bind(SqlDialect.SqlServer, sql, ["", ""]).Text;

    private static string[] StatementsOf(SqlDialect dialect)
    {
        var sql = new OutboxSql(dialect, claim: 7);
        return
        [
            OutboxSql.InsertProof(1000), OutboxSql.FindByName(), sql.FindNew(1000), sql.FindRefused(1000),
            sql.Claim([1, 2], 1000), sql.ReadBack([1, 2]), sql.Remove([1, 2]), sql.PutBack([1, 2], 1000),
            sql.Refuse([1], 1000), sql.Count(), sql.FirstRefused(), OutboxSql.Insert(1000),
        ];
    }

    private static IEnumerable<string> ErrorsIn(string statement)
    {
        using var text = new StringReader(statement);
        new TSql130Parser(initialQuotedIdentifiers: true).Parse(text, out var errors);
        return errors.Select(error => $"{error.Message} in {statement}");
    }
}
